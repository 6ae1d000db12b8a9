package keybuf

import "github.com/kgs-cluster/kgs/fsm/pb"

// Sometimes the leader must give up buffered keys in the middle of a term, and mark them as unused again:
//
//   - An admin wants to exclude a buffered key from being issued.
//   - A client chose a name for its link that equals a buffered key.
//   - A large request needs the last keys of the key space.
//
// The methods in this file take the keys out of the buffer, which is called a surrender. The buffer keeps
// accepting requests meanwhile. A request that finds too few keys waits for the next refill.

// Surrender takes all keys out of the buffer and returns them, so that the caller can mark them as unused in
// the log. Requests for keys do not fail meanwhile, but wait for a refill.
//
// If Surrender returns any keys, the caller must finish with EndSurrender. The caller must hold the mutex
// b.Leasing from before Surrender until it has finished, so that no refill runs in between.
func (b *Buffer) Surrender() []*pb.Grant {
	b.mu.Lock()
	defer b.mu.Unlock()

	// Keys that are lent to new links must not come back: the caller may be about to exclude one of them.
	for loan := range b.loans {
		loan.final = true
	}

	// Remember the keys until EndSurrender. Holds must still report them, and they may have to go back.
	grants := b.grants()
	b.surrendered = b.chunks
	b.chunks = nil
	b.available = 0

	// Even if the key space was exhausted, the next lease will find these keys.
	b.clearRefillError()
	return grants
}

// Place identifies a key of the buffer's key space.
type Place struct {
	Space    uint32 // identifies the tier (key length), as in Grant
	Position uint64
}

// SurrenderKeys is like Surrender, but removes only the given keys, and ignores any that are not in the
// buffer. It does not affect loans. If it returns no grants, the caller need not call EndSurrender.
func (b *Buffer) SurrenderKeys(places []Place) (grants []*pb.Grant) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, place := range places {
		key, ok := b.chunks.remove(place.Space, place.Position)
		if !ok {
			continue
		}

		b.available--
		b.surrendered.add(key)
		grants = append(grants, key.Positions())
	}
	return grants
}

// EndSurrender decides what happens to the keys that Surrender or SurrenderKeys took out of the buffer. Call
// it after trying to mark these keys as unused in the log. With takeBack, the keys go back into the buffer.
// Without it, the buffer forgets them.
//
// Set takeBack only if that attempt definitely failed. Otherwise the keys could be issued twice: from this
// buffer, and again from a later lease.
func (b *Buffer) EndSurrender(takeBack bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if takeBack {
		// If the term has ended in the meantime, reset has dropped the keys.
		for _, g := range b.surrendered {
			b.chunks.add(g)
			b.available += int(g.Count)
		}
		b.wake()
	}

	b.surrendered = nil
	b.requestRefill()
}

// SuspendRefills stops refills until a caller lacks keys. Otherwise the buffer would lease the
// surrendered keys again at once.
func (b *Buffer) SuspendRefills() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refillsSuspended = true
}
