package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// ReturnKeys takes back all of the keys, or none. The receipt proves that they were issued to the owner
// as. If as is empty, the keys must have been taken without a token.
//
// Many keys take several log entries, so that others can write in between. If one of them
// is bound or returned by somebody else meanwhile, all others are returned, and the error
// says so.
func (n *Node) ReturnKeys(ctx context.Context, as string, receipt []byte, keys []string, idem *Idempotency) Outcome {
	o := n.returnAll(ctx, &pb.ReturnKeys{As: as, Receipt: receipt, Keys: keys}, idem)
	if as != "" && errors.Is(o.Err, fsm.ErrInvalidReceipt) { // added here, because the state machine's texts are replicated
		o.Err = fmt.Errorf("%w, or the keys were taken by an owner other than %q", o.Err, as)
	}
	return o
}

func (n *Node) returnAll(ctx context.Context, op *pb.ReturnKeys, idem *Idempotency) Outcome {
	keys := op.Keys
	if len(keys) <= fsm.MaxReturn || n.machine.Version() < 3 { // another node may not know the parts
		return outcomeOf(n.returnPart(ctx, op, idem))
	}
	if err := n.reads.CatchUp(ctx); err != nil {
		return Outcome{Err: err}
	}
	parts, err := n.machine.ReturnParts(op)
	if err != nil {
		return Outcome{Err: err}
	}
	first := outcomeOf(n.returnPart(ctx, parts[0], idem))
	if first.Err != nil || first.Count >= len(keys) { // a replayed answer from a version that did not split requests
		return first
	}
	// Finish even if the caller gives up, because it could not tell which keys are left.
	done := make(chan Outcome, 1)
	n.spawn(func(context.Context) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), await.MaxRequestTime)
		defer cancel()
		done <- n.returnOthers(ctx, first, len(keys), parts, idem)
	})
	select {
	case all := <-done:
		return all
	case <-ctx.Done():
		return Outcome{Err: fmt.Errorf("%w: %d keys are being returned", fsm.ErrOutcomeUnknown, len(keys))}
	}
}

// returnOthers returns all parts but the first one.
func (n *Node) returnOthers(ctx context.Context, all Outcome, keys int, parts []*pb.ReturnKeys, idem *Idempotency) Outcome {
	leftOut := ""
	for i, part := range parts[1:] {
		a := n.returnPart(ctx, part, idem.part(i+1))
		o := outcomeOf(a)
		if o.Err != nil {
			return Outcome{Err: fmt.Errorf("%w: %d of %d keys were returned: %v", fsm.ErrOutcomeUnknown, all.Count, keys, o.Err)}
		}
		leftOut = cmp.Or(leftOut, a.Result.Detail)
		o.Count += all.Count
		all = o
	}
	if all.Count < keys {
		all.Err = fmt.Errorf("%w: %s; the other %d keys were returned", fsm.ErrNotReturnable, leftOut, all.Count)
	}
	return all
}

func (n *Node) returnPart(ctx context.Context, op *pb.ReturnKeys, idem *Idempotency) propose.Answer {
	return n.writes.Write(ctx, []*pb.Command{{Idempotency: idem.command(), Op: &pb.Command_ReturnKeys{ReturnKeys: op}}})[0]
}
