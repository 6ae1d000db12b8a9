package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may create a link only under a key that it has taken. The state machine knows which keys are
// leased, but not which leased keys are still in the buffer. The leader learns that from Holds.

// knownLease identifies the newest lease (a log entry that reserves keys) that the buffer has been told
// about. It helps to detect guessed keys. The buffer cannot have handed out a key of a later lease, so a
// client that wants a link under such a key is refused.
//
// The buffer keeps this value when it closes, because it may reopen in the same term, for example after a
// failed leadership transfer. Without the value, keys that clients got earlier in the term would look
// guessed.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer that the log entry at the given index has reserved (leased) keys. Call it
// before handing out any of these keys. Until the call, the leader assumes that a client who presents one of
// them has guessed it, and refuses to create a link under it.
//
// The incoming argument lists the numbers of the keys that the caller will pass to Add next. While Add
// computes these keys, the buffer treats them as not issued. The buffer keeps the slice and modifies it.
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

// trimIncoming records that the keys with the numbers [from, to) have entered the buffer. It removes them
// from b.incoming, the list of keys that are still expected. Otherwise they would look unissued even after
// they were handed out. The caller holds the lock.
//
// Keys arrive in order, so any earlier number in the list was skipped, and is removed too. For example, if
// b.incoming is [100,200), trimIncoming(101, 150) leaves [150,200).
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
