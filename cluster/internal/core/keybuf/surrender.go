package keybuf

import "github.com/kgs-cluster/kgs/fsm/pb"

// Sometimes the leader must release buffered keys to unused_keys in the middle of a term: before a key is
// excluded or becomes an alias, or when a large request needs the last keys of the key space. Taking the keys
// out of the buffer for that purpose is called a surrender. Unlike Drain, a surrender leaves the buffer open,
// so the leader keeps serving. Requests that find too few keys wait for the next refill.

// Surrender empties the buffer but leaves it open. It returns the keys, which the caller then releases
// through the log. The caller must hold the Leasing lock until it has called EndSurrender.
//
// Until EndSurrender, the buffer remembers the keys, because Holds must still report them and because the
// release may fail.
//
// Some keys may be lent to new links at the moment. The buffer will not take these keys back, even if the
// links do not use them, because the caller may be about to exclude one of them.
func (b *Buffer) Surrender() []*pb.Grant {
	b.mu.Lock()
	defer b.mu.Unlock()

	for loan := range b.loans {
		loan.final = true
	}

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

// EndSurrender ends a surrender, after the caller tried to release the keys. Normally the buffer forgets
// the keys. With takeBack, it makes them available again. Set takeBack only if the release definitely
// failed. Otherwise a later lease could grant the same keys, and they would be issued twice.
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
