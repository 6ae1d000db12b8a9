package keybuf

import "context"

// There is one Pop method for each kind of recipient: a client, another node, or new links. Each method takes
// n keys of one tier (key length), and never blocks. If the buffer has too few keys, the method takes none,
// and returns a channel that is closed when the caller should try again. Await implements that retry loop.

// MaxRequest returns how many keys a caller may take from the buffer. A larger request needs an
// oversize lease.
func (b *Buffer) MaxRequest() int { return b.maxTarget / 2 }

// PopForClient hands out n keys to a client of this node, and appends them to dst. If the buffer
// has too few, it hands out none, and retry is closed when it is worth trying again.
func (b *Buffer) PopForClient(dst []Grant, n int) (grants []Grant, retry <-chan struct{}, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	start, ok := b.findKeys(n)
	if !ok {
		retry, err = b.requestKeys(n)
		return dst, retry, err
	}
	return b.handOut(dst, start, n), nil, nil
}

// PopForPeer hands out n keys to another node, which passes them on to its client. If the buffer has too few
// keys, it hands out none, and retry is closed when it is worth trying again.
func (b *Buffer) PopForPeer(n int) (grants []Grant, retry <-chan struct{}, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	start, ok := b.findKeys(n)
	if !ok {
		retry, err = b.requestKeys(n)
		return nil, retry, err
	}

	// The response may never reach the other node. So if the buffer closes before these keys are reported to
	// the log, the statistics show them as lost, not as issued.
	b.unconfirmed += uint64(n)
	return b.handOut(nil, start, n), nil, nil
}

// PopForLoan is PopForClient for the keys of new links. The keys are only lent, because the state machine may
// refuse a link. A caller that gets keys must pass the unused keys to loan.Repay.
func (b *Buffer) PopForLoan(loan *Loan, n int) (grants []Grant, retry <-chan struct{}, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	start, ok := b.findKeys(n)
	if !ok {
		retry, err = b.requestKeys(n)
		return nil, retry, err
	}

	grants = b.cut(nil, start, n)
	b.lend(loan, grants)
	return grants, nil, nil
}

// LendRemaining takes up to limit keys out of the buffer for new links, and records them in loan. Use it when
// the key space is nearly exhausted, so that at least some of the links get a key. It never waits, and
// requests no refill.
//
// If the buffer has keys of several lengths, LendRemaining takes only keys of the shortest length.
func (b *Buffer) LendRemaining(loan *Loan, limit int) []Grant {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.available == 0 {
		return nil
	}

	shortest := b.chunks.ofTier(b.chunks[0].Space)
	_, n := shortest.findTier(limit)
	grants := b.cut(nil, 0, n)
	b.lend(loan, grants)
	return grants
}

// Await calls pop, which wraps one of the Pop methods, until that returns keys or an error. If ctx
// ends first, the error is ErrBusy.
func Await(ctx context.Context, pop func() ([]Grant, <-chan struct{}, error)) ([]Grant, error) {
	for {
		grants, retry, err := pop()
		if err != nil || retry == nil {
			return grants, err
		}

		select {
		case <-retry:
		case <-ctx.Done():
			return nil, ErrBusy
		}
	}
}

// The caller of the following methods holds the lock.

// findKeys looks for n buffered keys of the same length, and returns the index in b.chunks where the keys of
// that length begin. ok is false if there are too few, or if the buffer is not serving keys, for example
// because this node is not the leader.
//
// findKeys also requests a refill if taking n keys would leave the buffer below half its target size.
func (b *Buffer) findKeys(n int) (start int, ok bool) {
	if b.term == 0 {
		return 0, false
	}
	if b.available-n < b.target/2 {
		b.requestRefill()
	}
	if b.available < n {
		return 0, false
	}

	start, _ = b.chunks.findTier(n)
	return start, start >= 0
}

// requestKeys makes the next refill large enough for a caller that lacks n keys, and returns the
// channel on which that caller waits. It returns an error instead if no keys will come.
func (b *Buffer) requestKeys(n int) (retry <-chan struct{}, err error) {
	switch {
	case b.term == 0:
		return nil, ErrNotLeader
	case b.refillErr != nil:
		return nil, b.refillErr
	case b.waitsStopped:
		return nil, ErrNotLeader
	}

	// The target covers two such requests, so that the next one need not wait.
	wanted := min(max(2*n, b.initialTarget), b.maxTarget)
	b.target = max(b.target, wanted)
	b.unmetRequest = max(b.unmetRequest, n)
	b.refillsSuspended = false
	return b.wakeup, nil
}

// handOut moves n keys to dst for good. start is the result of findKeys. It prefers consecutive
// keys, because they make a short receipt.
func (b *Buffer) handOut(dst []Grant, start, n int) []Grant {
	start = b.chunks.findConsecutive(start, n)
	dst = b.cut(dst, start, n)
	b.countHandedOut(n)
	return dst
}

// cut moves n keys to dst, beginning with the chunk at start. That chunk and the following ones must have n
// keys of one tier.
func (b *Buffer) cut(dst []Grant, start, n int) []Grant {
	b.available -= n
	return b.chunks.cut(dst, start, n)
}

// countHandedOut counts keys that will not return to the buffer: for the next report to the log,
// for the demand that sets the target, and for the statistics.
func (b *Buffer) countHandedOut(keys int) {
	b.handedOut += uint64(keys)
	b.inTerm.keys += uint64(keys)
	b.taken += uint64(keys)
	b.total += uint64(keys)
}
