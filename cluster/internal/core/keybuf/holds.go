package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may only create a link under a key that it has taken. The log knows which keys are
// leased, but not which of them are still in the buffer. The leader learns that from Holds.

// knownLease is the newest lease of a term whose keys the buffer knows: each is in the buffer,
// or was handed out. It remains valid after a failed transfer, because in the same term, clients
// still have the keys that they were given before it.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer of the lease at a log index, which Holds then returns as knownTo.
// Call it before any key of the lease is handed out.
//
// incoming are the positions that the caller passes to Add next. Holds reports them as held while
// they are being encoded. The buffer keeps and modifies that slice.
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

// trimIncoming updates b.incoming when the run [from, to) enters the buffer. It removes that run,
// or Holds would still report its keys after they were handed out. It also removes the positions
// before the run, which the encoder has left out. The caller holds the lock.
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

// Holds reports whether the leader still has a key: the key is in the buffer, is being encoded, is
// being released (Surrender), or is lent for a new link. The leader asks before it creates a link
// under a key that a client names. A key that is still held was guessed, and would be issued again.
//
// knownTo is the log index of the newest lease of this term that the buffer knows, or 0. held says
// nothing about the keys of later leases.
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
