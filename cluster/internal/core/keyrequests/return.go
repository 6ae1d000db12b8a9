package keyrequests

import (
	"cmp"
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// maxWholeReceipt is the size in bytes above which a return only logs the grants of its keys.
const maxWholeReceipt = 8 << 10

// Returned is the outcome of Return.
type Returned struct {
	Err   error
	Count int        // how many keys were returned, even if Err is set
	Last  *pb.Result // the result of the last command; nil if it is unknown
}

// Return takes back keys. It splits many keys into several log entries, so that others can
// write in between.
func (h *Handler) Return(ctx context.Context, op *pb.ReturnKeys, idem *pb.IdempotencyKey) Returned {
	keys := len(op.Keys)
	whole := keys <= fsm.MaxReturn && len(op.Receipt) <= maxWholeReceipt
	if whole || keys == 0 || h.Machine.Version() < cmdset.PartialReturns { // another node may not support parts
		return h.returnPart(ctx, op, idem)
	}
	if err := h.Reads.CatchUp(ctx); err != nil {
		return Returned{Err: err}
	}

	parts, err := h.Machine.ReturnParts(op)
	if err != nil {
		return Returned{Err: err}
	}

	first := h.returnPart(ctx, parts[0], idem)
	if first.Err != nil || first.Count >= keys { // a replayed answer from a version that did not split requests
		return first
	}

	// Finish even if the caller gives up, because it could not tell which keys are left.
	done := make(chan Returned, 1)
	h.Spawn(func(context.Context) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), await.MaxRequestTime)
		defer cancel()
		done <- h.returnOthers(ctx, first, keys, parts, idem)
	})

	select {
	case all := <-done:
		return all
	case <-ctx.Done():
		return Returned{Count: first.Count, Err: fmt.Errorf("%w: %d keys are being returned", fsm.ErrOutcomeUnknown, keys)}
	}
}

// returnOthers writes the parts after the first one, and adds their outcomes to all.
func (h *Handler) returnOthers(ctx context.Context, all Returned, keys int, parts []*pb.ReturnKeys, idem *pb.IdempotencyKey) Returned {
	leftOut := ""
	for n := 1; n < len(parts); n++ {
		r := h.returnPart(ctx, parts[n], partKey(idem, n))
		if r.Err != nil {
			return Returned{Count: all.Count, Err: fmt.Errorf("%w: at least %d of %d keys were returned: %v", fsm.ErrOutcomeUnknown, all.Count, keys, r.Err)}
		}
		leftOut = cmp.Or(leftOut, r.Last.Detail)
		all = Returned{Count: all.Count + r.Count, Last: r.Last}
	}

	if all.Count < keys {
		all.Err = fmt.Errorf("%w: %s; the other %d keys were returned", fsm.ErrNotReturnable, leftOut, all.Count)
	}
	return all
}

func (h *Handler) returnPart(ctx context.Context, op *pb.ReturnKeys, idem *pb.IdempotencyKey) Returned {
	a := h.Writes.Write(ctx, []*pb.Command{{Idempotency: idem, Op: &pb.Command_ReturnKeys{ReturnKeys: op}}})[0]
	if a.Err != nil {
		return Returned{Err: a.Err}
	}
	return Returned{Err: fsm.ResultError(a.Result), Count: int(a.Result.Count), Last: a.Result}
}
