package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may only create a link under a key that it has taken. The log knows which keys are
// leased, but not which of them are still in the buffer. The leader adds that from Holds.

// settledLease is the newest lease of a term whose keys the buffer knows: each is in the buffer,
// or was handed out. It remains valid after a failed transfer, because in the same term, clients
// still have the keys that they were given before it.
type settledLease struct{ term, index uint64 }

// Settle announces the lease at a log index before any of its keys is handed out. coming are the
// positions that will be added next.
func (b *Buffer) Settle(term, index uint64, of uint32, coming []keyspace.Run) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term == term {
		b.settled, b.coming, b.comingOf = settledLease{term, index}, coming, of
		b.leases++
	}
}

// arrived removes a run that was added, and everything before it, from coming.
func (b *Buffer) arrived(from, to uint64) {
	for len(b.coming) > 0 && !b.coming[0].Contains(from) {
		b.coming = b.coming[1:]
	}
	if len(b.coming) > 0 {
		if b.coming[0].From = to; b.coming[0].From >= b.coming[0].To {
			b.coming = b.coming[1:]
		}
	}
}

// Holds reports whether a key has not been handed out: it is in the buffer, on its way there, or
// lent. The answer is valid for leases of this term up to the log index settledTo.
func (b *Buffer) Holds(space uint32, pos uint64) (held bool, settledTo uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term == 0 {
		return false, 0, ErrNotLeader
	}
	if b.settled.term == b.term {
		settledTo = b.settled.index
	}
	held = b.chunks.holds(space, pos)
	for _, run := range b.coming {
		held = held || b.comingOf == space && run.Contains(pos)
	}
	held = held || b.isLent(space, pos)
	return held, settledTo, nil
}
