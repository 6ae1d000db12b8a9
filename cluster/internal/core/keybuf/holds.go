package keybuf

import "github.com/kgs-cluster/kgs/fsm/keyspace"

// A client may create a link only under a key that it has taken. The state machine knows which keys are
// leased, but not which leased keys are still in the buffer. The leader learns that from Holds.

// knownLease identifies the newest lease (a log entry that reserves keys) that the buffer has been told about. It
// helps to detect guessed keys, because the buffer cannot have handed out any key of a later lease. For example,
// the buffer knows of entry 50, and entry 60 has just reserved more keys. A client that asks for a link under one
// of the new keys must have guessed it, and is refused.
//
// Close and Drain empty the buffer but keep this value, because the node may go on leading in the same term,
// for example after a failed leadership transfer. Without the value, keys that clients got earlier in the term
// would look guessed.
type knownLease struct{ term, index uint64 }

// RecordLease tells the buffer that the log entry at the given index has reserved (leased) keys. Call it before
// handing out any of these keys. Otherwise a client that uses its key as the name of a new link would be
// refused, as if it had guessed the key.
//
// The keys enter the buffer only later, when Add has computed them. Holds must not take them for handed out in the
// meantime, or a client could use one that it guessed. So pass the keys' numbers in the parameter incoming. The
// buffer keeps that slice and modifies it.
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

// trimIncoming updates b.incoming, the list of reserved keys that are on their way to the buffer, after the keys
// numbered [from, to) have arrived. It removes them from the list, or Holds would report them as not handed out
// even after a client got them. The caller holds the lock.
//
// Keys arrive in order, so any lower number that is still on the list was skipped, and is removed too. For example,
// b.incoming is [100,200), and key 100 was skipped because it contains a blocked word. trimIncoming(101, 150) then
// leaves [150,200).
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
// The buffer learns of new keys a moment after a log entry has reserved them. During that moment, held is wrongly
// false. So Holds also returns knownTo, the index of the last such entry that the buffer knows of, or 0 if there is
// none in this term. The caller must treat a key from a later entry as guessed too: if knownTo is 50, nobody can
// have received a key that entry 51 reserved for the buffer.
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
