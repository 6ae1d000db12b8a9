package keybuf

import "github.com/kgs-cluster/kgs/fsm/pb"

// A buffer can give its keys back to the log while it stays open: before some of them are
// excluded or become aliases, or because an oversize lease needs the last keys of the key space.
// Callers that want keys wait meanwhile. Unlike Drain, this needs no pause of the leader.

// Surrender empties the buffer but leaves it open, and returns the keys for the caller to release
// through the log.
//
// The buffer keeps the keys aside until EndSurrender, because Holds must still report them and the
// release may fail. It will not take back the keys that are lent now, because one of them may be
// about to be excluded. The caller holds the Leasing lock until it has called EndSurrender.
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

// SurrenderKeys is Surrender for those of the places that callers could take now. The other keys
// stay available, and loans are not affected. If it returns no grants, it needs no EndSurrender.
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

// EndSurrender is called after the attempt to release the keys that a surrender has set aside. It
// forgets them, or with takeBack makes them available again. Set takeBack only if the release has
// certainly failed: otherwise another lease could grant them too, and they would be issued twice.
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
