package keybuf

import "context"

// MaxTake returns how many keys a caller may take from the buffer. Lease more than that directly.
func (b *Buffer) MaxTake() int { return b.max / 2 }

// Take appends n keys to dst, and waits for them until ctx ends (rule 5 of [Buffer]). l may be
// nil. A [Loan] lets the caller put back the keys that it has not used.
func (b *Buffer) Take(ctx context.Context, dst []Grant, n int, l *Loan) ([]Grant, error) {
	for {
		grants, more, err := b.Pop(dst, n, l)
		if err != nil || more == nil {
			return grants, err
		}
		select {
		case <-more:
		case <-ctx.Done():
			return dst, ErrBusy
		}
	}
}

// Pop is Take without the wait. If the buffer does not have n keys, Pop takes none and returns a
// channel that is closed when it is worth trying again.
func (b *Buffer) Pop(dst []Grant, n int, l *Loan) (grants []Grant, more <-chan struct{}, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == 0 {
		return dst, nil, ErrNotLeader
	}
	if b.available-n < b.target/2 {
		b.requestRefill()
	}

	start := -1
	if b.available >= n {
		start, _ = b.chunks.lengthWith(n)
	}

	if start < 0 {
		if b.refillErr != nil {
			return dst, nil, b.refillErr
		}
		if b.paused {
			return dst, nil, ErrNotLeader
		}
		b.target = max(b.target, min(max(2*n, b.initial), b.max))
		b.unmet, b.resting = max(b.unmet, n), false
		return dst, b.more, nil
	}

	return b.cut(dst, start, n, l), nil, nil
}

// PopUpTo takes up to n keys of the same length.
func (b *Buffer) PopUpTo(n int, l *Loan) []Grant {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.available == 0 {
		return nil
	}
	_, n = b.chunks.ofLength(b.chunks[0].Space).lengthWith(n)
	return b.cut(nil, 0, n, l)
}

// The caller of the following methods holds the lock.

// cut takes n keys of one length. The chunks of that length begin at start, and must have
// enough keys.
func (b *Buffer) cut(dst []Grant, start, n int, l *Loan) []Grant {
	issued := l == nil || l == ToPeer
	if issued {
		start = b.chunks.findConsecutive(start, n)
	}

	dst = b.chunks.cut(dst, start, n)
	b.available -= n
	if !issued {
		b.lend(l, dst)
		return dst
	}

	b.countHandedOut(n)
	if l == ToPeer {
		b.unconfirmed += uint64(n)
	}
	return dst
}

// countHandedOut counts keys that will not return to the buffer.
func (b *Buffer) countHandedOut(keys int) {
	b.handedOut += uint64(keys)
	b.inTerm.keys += uint64(keys)
	b.taken += uint64(keys)
	b.total += uint64(keys)
}
