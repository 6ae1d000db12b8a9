package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may create a link only under a key that it has taken. The state machine knows which keys are
// leased, but not which leased keys are still in the buffer. The leader learns that from Holds.

// knownLease identifies the newest lease (a log entry that reserves keys) that the buffer has been told
// about. It helps to detect guessed keys. For example, if index is 50 and entry 60 reserved more keys for the
// buffer, none of those keys can have been handed out yet. A client that wants to use one of them as a link's
// name has guessed it, and is refused.
//
// Close and Drain empty the buffer but keep this value, because the node may go on leading in the same term,
// for example after a failed leadership transfer. Without the value, keys that clients got earlier in the term
// would look guessed.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer that the log entry at the given index has reserved (leased) keys. Call it before
// handing out any of these keys. Otherwise a client that uses its key as the name of a new link would be
// refused, as if it had guessed the key.
//
// incoming lists the numbers of the keys that the caller is about to put into the buffer with Add. Add takes
// time, and meanwhile a client could guess one of these keys. With the list, Holds knows that such a key was
// not handed out. The buffer keeps the slice and modifies it.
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

// Holds reports whether the leader has reserved the key with number pos, but not handed it out yet. A client
// that presents such a key has guessed it. The client must not use the key as a link's name, because the key
// could later be issued to somebody else.
//
// The answer can be out of date, because a log entry reserves keys a moment before the buffer learns of them.
// knownTo is the index of the last reserving entry that the buffer has learned of, or 0 if there is none in this
// term. The caller must treat the keys of later entries as guessed too. For example, if knownTo is 50 and entry
// 51 reserved the key, held is false, although no client can have got the key from the buffer.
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
