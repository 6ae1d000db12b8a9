package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// takeBuffered takes keys if this node leads and its buffer has them. It never waits.
func (n *Node) takeBuffered(space string, count int, l *keybuf.Loan) (grants []keybuf.Grant, ok bool) {
	b, err := n.bufferOf(space)
	if err != nil {
		return nil, false
	}
	grants, err = popAtOnce(b, count, l)
	return grants, err == nil
}

// popAtOnce returns errLater if the buffer has too few keys.
func popAtOnce(b *keybuf.Buffer, count int, l *keybuf.Loan) ([]keybuf.Grant, error) {
	if count > b.MaxTake() { // needs a lease of its own; see takeDirect
		return nil, errLater
	}
	grants, more, err := b.Pop(nil, count, l)
	if more != nil {
		return nil, errLater
	}
	return grants, err
}

// take takes keys from the buffer, and waits if it has too few. l is nil to hand them to a client of this
// node, keybuf.ToPeer to hand them to another node, or a loan if unused keys will be put back.
func (n *Node) take(ctx context.Context, space string, count int, l *keybuf.Loan) ([]keybuf.Grant, error) {
	b, err := n.bufferOf(space)
	if err != nil {
		return nil, err
	}
	if b.Exhausted() {
		b.RetryExhausted(n.supply(space), time.Now())
	}
	if isAtOnce(ctx) {
		return popAtOnce(b, count, l)
	}
	if count <= b.MaxTake() {
		return b.Take(ctx, nil, count, l)
	}
	return n.takeDirect(ctx, b, space, count, l)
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

// takeDirect leases keys for one caller. The log counts them as buffered until the leader reports that
// they were issued. So if the lease is abandoned, they are counted as lost with the term.
func (n *Node) takeDirect(ctx context.Context, b *keybuf.Buffer, space string, count int, l *keybuf.Loan) ([]keybuf.Grant, error) {
	if b.Leasing.Lock(ctx) != nil { // a transfer waits, so that it can report them
		return nil, ErrBusy
	}
	defer b.Leasing.Unlock()
	term, err := n.leading()
	if err != nil || n.lead.paused.Load() {
		return nil, ErrNotLeader
	}
	var grants []keybuf.Grant
	var leased, index uint64 // some may be blocked
	for left := uint64(count); left > 0; left = uint64(count) - keybuf.CountKeys(grants) {
		result, err := n.leaseKeys(ctx, &pb.Lease{Keyspace: space, Count: left, LastLength: n.hasGrown(space)}, true)
		if errors.Is(err, fsm.ErrOutcomeUnknown) {
			return nil, noKeys(ctx)
		}
		if err == nil && result.Term != term {
			return nil, ErrNotLeader
		}
		if err != nil {
			return nil, err
		}
		leased, index = leased+result.Count, result.Index
		encoded, err := n.encode(space, result.Grants)
		if err != nil {
			return nil, err
		}
		grants = keybuf.SameLength(grants, encoded)
	}
	b.RecordDirect(term, leased, grants, l)
	b.Settle(term, index, 0, nil)
	return grants, nil
}

// noKeys returns the error for a caller who got no keys because the outcome of a log entry is unknown.
func noKeys(ctx context.Context) error {
	if ctx.Err() != nil {
		return ErrBusy
	}
	return ErrNotLeader
}
