package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may create a link only under a key that it has taken. The state machine knows which keys are
// leased, but not which leased keys are still in the buffer. The leader learns that from Holds.

// knownLease identifies the newest lease that the buffer has been told about. If the log has a later lease
// for this buffer, its keys cannot have been handed out yet, so links under those keys are refused.
//
// The value survives when the buffer closes, because the buffer may reopen in the same term, for example
// after a failed leadership transfer. Clients must then still be able to create links under the keys that
// they got earlier.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer about a lease that was applied at the given log index. Call it before any key
// of the lease is handed out, because links under these keys are refused until then.
//
// incoming lists the leased key numbers that the caller is about to pass to Add. The buffer remembers them as
// not issued, so that nobody can create a link under a guessed key while Add computes the keys. The buffer
// keeps the slice and modifies it.
func (b *Buffer) RecordLease(term, index uint64, tierID uint32, incoming []keyspace.Run) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term != term {
		return
	}

	b.known = knownLease{term: term, index: index}
	b.incoming = incoming
	b.incomingSpace = tierID
	b.leases++
}

// trimIncoming removes all key numbers up to the end of the range [from, to) from b.incoming, the list of
// leased keys that have not reached the buffer yet. Call it, with the lock held, when that range enters the
// buffer. Otherwise the keys would still look unissued after they were handed out.
//
// For example, if incoming is [100,200), trimIncoming(101, 150) leaves [150,200). Number 100 goes too: its
// key was skipped, perhaps as a reserved word, and will never arrive.
func (b *Buffer) trimIncoming(from, to uint64) {
	for len(b.incoming) > 0 && !b.incoming[0].Contains(from) {
		b.incoming = b.incoming[1:]
	}
	if len(b.incoming) == 0 {
		return
	}

	first := &b.incoming[0]
	first.From = to
	if first.From >= first.To {
		b.incoming = b.incoming[1:]
	}
}

// Holds reports whether the leader has leased the key with number pos, but not handed it out yet. That
// includes keys that are still being computed, are being given back to the state machine, or are lent to a
// new link. A client that presents such a key has guessed it, and must not get a link under it: the key could
// later be issued to somebody else.
//
// The answer covers only the leases up to log index knownTo. The buffer has not heard of later leases yet, so
// held is false for their keys. knownTo is 0 if the buffer has seen no lease in this term.
func (b *Buffer) Holds(tierID uint32, pos uint64) (held bool, knownTo uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == 0 {
		return false, 0, ErrNotLeader
	}
	if b.known.term == b.term {
		knownTo = b.known.index
	}

	held = b.chunks.holds(tierID, pos) ||
		b.surrendered.holds(tierID, pos) ||
		b.isIncoming(tierID, pos) ||
		b.isLent(tierID, pos)
	return held, knownTo, nil
}

// isIncoming reports whether a position is leased, but not added yet. The caller holds the lock.
func (b *Buffer) isIncoming(tierID uint32, pos uint64) bool {
	if b.incomingSpace != tierID {
		return false
	}

	for _, run := range b.incoming {
		if run.Contains(pos) {
			return true
		}
	}
	return false
}
