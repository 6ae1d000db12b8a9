package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may create a link only under a key that it has taken. The state machine knows which keys are
// leased, but not which leased keys are still in the buffer. The leader learns that from Holds.

// knownLease identifies the newest lease (a log entry that reserves keys) that the buffer has been told about. The
// buffer cannot have handed out any key of a later lease. For example, index is 50, and entry 60 has just reserved
// more keys for the buffer. A client that asks for a link under a key of entry 60 must have guessed that key, and
// is refused.
//
// Close and Drain empty the buffer but keep this value, because the node may go on leading in the same term,
// for example after a failed leadership transfer. Without the value, keys that clients got earlier in the term
// would look guessed.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer that the log entry at the given index has reserved (leased) keys. Call it before
// handing out any of these keys. Otherwise a client that uses its key as the name of a new link would be
// refused, as if it had guessed the key.
//
// The keys themselves enter the buffer later, through Add, which takes time. Meanwhile they are not in the buffer,
// so they would look as if they had been handed out, and a client could use one that it guessed. To prevent that,
// pass their numbers as incoming: Holds then reports these keys as not handed out. The buffer keeps the slice and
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

// trimIncoming removes the key numbers [from, to) from b.incoming, because these keys have entered the buffer.
// b.incoming lists the reserved keys that are still on their way to the buffer. A key that stayed on the list would
// count as not handed out even after a client got it. The caller holds the lock.
//
// Keys arrive in order, so any lower number that is still on the list will never arrive, and is removed too. For
// example, if b.incoming is [100,200), trimIncoming(101, 150) leaves [150,200).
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

// Holds reports whether the leader has reserved the key with number pos, but not handed it out yet. A client
// that presents such a key has guessed it. The client must not use the key as a link's name, because the key
// could later be issued to somebody else.
//
// held can be wrongly false, because the buffer learns of newly reserved keys only a moment after a log entry has
// reserved them. So Holds also returns knownTo, the index of the last such entry that the buffer has learned of, or
// 0 if there is none in this term. The caller must treat the keys of later entries as guessed too. For example, if
// entry 51 reserved the key and knownTo is 50, the key is guessed although held is false.
func (b *Buffer) Holds(tierID uint32, pos uint64) (held bool, knownTo uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == 0 {
		return false, 0, ErrNotLeader
	}
	if b.known.term == b.term {
		knownTo = b.known.index
	}

	// The key may be in the buffer, on its way back to the state machine, on its way into the buffer, or set
	// aside for a link that is being created.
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
