package cluster

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// takeBuffered takes keys if this node leads and its buffer has them. It never waits.
func (n *Node) takeBuffered(space string, count int, l *keybuf.Loan) (grants []keybuf.Grant, ok bool) {
	b, err := n.bufferOf(space)
	if err != nil || n.isSealed(space) {
		return nil, false
	}
	grants, err = popAtOnce(b, count, l)
	n.reportIssued(space, grants, l)
	return grants, err == nil
}

// popAtOnce returns ErrLater if the buffer has too few keys.
func popAtOnce(b *keybuf.Buffer, count int, l *keybuf.Loan) ([]keybuf.Grant, error) {
	if count > b.MaxTake() { // needs a lease of its own; see takeDirect
		return nil, failure.ErrLater
	}
	grants, more, err := b.Pop(nil, count, l)
	if more != nil {
		return nil, failure.ErrLater
	}
	return grants, err
}

// take takes keys from the buffer, and waits if it has too few. l is nil to hand them to a client of this
// node, keybuf.ToPeer to hand them to another node, or a loan if unused keys will be put back.
func (n *Node) take(ctx context.Context, space string, count int, l *keybuf.Loan) (grants []keybuf.Grant, err error) {
	b, err := n.bufferOf(space)
	if err != nil {
		return nil, err
	}
	if n.isSealed(space) {
		if err := n.breakSeal(ctx); err != nil {
			return nil, err
		}
	}
	if b.Exhausted() {
		b.RetryExhausted(n.supply(space), time.Now())
	}
	switch {
	case await.IsAtOnce(ctx):
		grants, err = popAtOnce(b, count, l)
	case count <= b.MaxTake():
		grants, err = b.Take(ctx, nil, count, l)
	default:
		grants, err = n.takeDirect(ctx, b, space, count, l)
	}
	n.reportIssued(space, grants, l)
	return grants, err
}

// reportIssued calls Config.Issued, unless the keys are only lent.
func (n *Node) reportIssued(space string, grants []keybuf.Grant, l *keybuf.Loan) {
	if n.cfg.Issued == nil || l != nil && l != keybuf.ToPeer {
		return
	}
	for _, g := range grants {
		n.cfg.Issued(nameOf(space), &pb.Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: g.Count})
	}
}

// takeLast takes the remaining keys, at most count, of a key space that has fewer.
func (n *Node) takeLast(ctx context.Context, space string, count int, l *keybuf.Loan) []keybuf.Grant {
	b, err := n.bufferOf(space)
	if err != nil {
		return nil
	}
	if most := b.MaxTake(); count > most { // take did not ask the buffer, which may not have leased them yet
		if grants, err := n.take(ctx, space, most, l); err == nil {
			return grants
		}
	}
	return b.PopLast(count, l)
}

// noKeys returns the error for a caller who got no keys because the outcome of a log entry is unknown.
func noKeys(ctx context.Context) error {
	if ctx.Err() != nil {
		return ErrBusy
	}
	return ErrNotLeader
}
