package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may create a link only under a key that it has taken. The state machine knows which keys are
// leased, but not which leased keys are still in the buffer. The leader learns that from Holds.

// knownLease is the term and log index of the newest lease that was passed to RecordLease. Holds returns the
// index as knownTo, and clients can create links only under keys that were leased up to that index.
//
// Closing the buffer does not reset the value. For example, a leadership transfer closes the buffer, fails,
// and reopens the buffer in the same term. Clients must still be able to create links under the keys that
// they took before the transfer.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer that a lease was applied at the given log index. Holds then returns that
// index as knownTo. Call RecordLease before any key of the lease is handed out.
//
// incoming lists the positions (key numbers) that the caller will pass to Add next. Add needs time to compute
// their keys, and Holds reports these positions as held in the meantime. The buffer keeps the slice and
// modifies it.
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

// trimIncoming removes the positions [from, to) from b.incoming when their keys enter the buffer. Otherwise
// Holds would still report these keys after they were handed out. Earlier positions go too, because the
// encoder dropped their keys. For example, if incoming is [100,200) and the key at 100 is a reserved word,
// trimIncoming(101, 150) leaves [150,200). The caller holds the lock.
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

// Holds reports whether the leader still has the key at a position: the key is in the buffer, is being
// encoded, is being released (Surrender), or is lent to a new link.
//
// The leader calls Holds when a client wants a link under a key that it claims to have taken. If the key is
// still held, the client guessed it. The link must be refused, or the key would later be issued to somebody
// else.
//
// knownTo is the log index of the newest lease that the buffer has seen in this term, or 0. If a later lease
// is still on its way to the buffer, held is false for its keys, although they were not issued.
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
