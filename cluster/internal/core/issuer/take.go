package issuer

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// WaitMode says what a request does if the leader has too few keys ready.
type WaitMode int

const (
	// MayWait waits for more keys until the request's deadline.
	MayWait WaitMode = iota
	// NoWait fails with failure.ErrWouldWait instead. Other nodes ask for it when many requests
	// share one RPC, so that one of them cannot delay the others.
	NoWait
)

// Take takes keys for a client of this node, and waits if the buffer has too few.
func (is *Issuer) Take(ctx context.Context, space string, count int) ([]keybuf.Grant, error) {
	return is.take(ctx, space, count, nil, MayWait)
}

// TakeForPeer takes keys that another node has asked for.
func (is *Issuer) TakeForPeer(ctx context.Context, space string, count int, wait WaitMode) ([]keybuf.Grant, error) {
	return is.take(ctx, space, count, keybuf.ToPeer, wait)
}

// TakeBuffered is the fast path of Take. It never waits.
func (is *Issuer) TakeBuffered(space string, count int) (grants []keybuf.Grant, ok bool) {
	return is.takeBuffered(space, count, nil)
}

// TakeBufferedForPeer is the fast path of TakeForPeer. It never waits.
func (is *Issuer) TakeBufferedForPeer(space string, count int) (grants []keybuf.Grant, ok bool) {
	return is.takeBuffered(space, count, keybuf.ToPeer)
}

// takeBuffered takes keys if this node leads and its buffer has them.
func (is *Issuer) takeBuffered(space string, count int, l *keybuf.Loan) (grants []keybuf.Grant, ok bool) {
	b, err := is.bufferOf(space)
	if err != nil || is.isSealed(space) {
		return nil, false
	}
	grants, err = popNoWait(b, count, l)
	is.reportIssued(space, grants, l)
	return grants, err == nil
}

// popNoWait returns ErrWouldWait if the buffer has too few keys.
func popNoWait(b *keybuf.Buffer, count int, l *keybuf.Loan) ([]keybuf.Grant, error) {
	if count > b.MaxTake() { // needs a lease of its own; see takeDirect
		return nil, failure.ErrWouldWait
	}
	grants, more, err := b.Pop(nil, count, l)
	if more != nil {
		return nil, failure.ErrWouldWait
	}
	return grants, err
}

// take takes keys from the buffer, and waits if it has too few. l is nil to hand them to a
// client of this node, keybuf.ToPeer to hand them to another node, or a loan if unused keys
// will be put back.
func (is *Issuer) take(ctx context.Context, space string, count int, l *keybuf.Loan, wait WaitMode) (grants []keybuf.Grant, err error) {
	b, err := is.bufferOf(space)
	if err != nil {
		return nil, err
	}

	if is.isSealed(space) {
		if err := is.breakSeal(ctx); err != nil {
			return nil, err
		}
	}

	if b.Exhausted() {
		b.RetryExhausted(is.supply(space), time.Now())
	}

	switch {
	case wait == NoWait:
		grants, err = popNoWait(b, count, l)
		err = forCaller(err, b, count)
	case count <= b.MaxTake():
		grants, err = b.Take(ctx, nil, count, l)
		err = forCaller(err, b, count)
	default:
		grants, err = is.takeDirect(ctx, b, space, count, l)
	}

	is.reportIssued(space, grants, l)
	return grants, err
}

// reportIssued calls Config.Issued, unless the keys are only lent.
func (is *Issuer) reportIssued(space string, grants []keybuf.Grant, l *keybuf.Loan) {
	if is.cfg.Issued == nil || l != nil && l != keybuf.ToPeer {
		return
	}
	for _, g := range grants {
		is.cfg.Issued(SpaceName(space), &pb.Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: g.Count})
	}
}

// Lend takes keys for new links. The caller must repay the loan if it is Active. If the key
// space has fewer keys left, Lend returns those together with the error.
func (is *Issuer) Lend(ctx context.Context, l *keybuf.Loan, count int, wait WaitMode) ([]keybuf.Grant, error) {
	grants, err := is.take(ctx, l.Keyspace, count, l, wait)
	if count > 1 && errors.Is(err, fsm.ErrKeyspaceExhausted) {
		grants = is.takeLast(ctx, l.Keyspace, count, l, wait)
	}
	return grants, err
}

// takeLast takes the remaining keys, at most count, of a key space that has fewer.
func (is *Issuer) takeLast(ctx context.Context, space string, count int, l *keybuf.Loan, wait WaitMode) []keybuf.Grant {
	b, err := is.bufferOf(space)
	if err != nil {
		return nil
	}
	if most := b.MaxTake(); count > most { // Take did not ask the buffer, which may not have leased them yet
		if grants, err := is.take(ctx, space, most, l, wait); err == nil {
			return grants
		}
	}
	return b.PopUpTo(count, l)
}

// Holds reports whether a key in used_keys was never issued, so that no caller may bind it: it
// is held in this leader's buffer, or blocked. knownTo is the log index of the buffer's latest
// lease.
func (is *Issuer) Holds(space, key string) (held, blocked bool, knownTo uint64, err error) {
	b, err := is.bufferOf(space)
	if errors.Is(err, fsm.ErrKeyspaceNotFound) {
		return false, false, 0, nil // the state machine will refuse it
	}
	if err != nil {
		return false, false, 0, err
	}

	perm, length, pos, ok, err := is.cfg.Machine.Locate(space, key)
	if err != nil || !ok {
		return false, false, 0, nil // the state machine will refuse it
	}

	held, knownTo, err = b.Holds(length, pos)
	return held, is.encoder(space, length, perm).Blocks(pos), knownTo, err
}

// noKeys returns the error for a caller who got no keys because the outcome of a log entry is
// unknown.
func noKeys(ctx context.Context) error {
	if ctx.Err() != nil {
		return failure.ErrBusy
	}
	return failure.ErrNotLeader
}
