package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// NotIssued is the only voucher code that no key space has issued.
const NotIssued = "V-GUESSED"

// codes is a key space with one batch, whose voucher codes are all redeemed.
type codes struct{}

func batch() *pb.Take { return &pb.Take{Id: 1, Uses: 1, Label: "spring", CreatedAt: Now.UnixMilli()} }

func redemptions(code string) []fsm.Redemption {
	return []fsm.Redemption{{
		Redemption: &pb.Redemption{Time: Now.UnixMilli()},
		Code:       code,
		Reference:  "order",
		Take:       1,
	}}
}

func (codes) Space() (*pb.CodeSpace, error) { return &pb.CodeSpace{}, nil }

func (codes) Verify(code string) (fsm.CodeState, error) {
	if code == NotIssued {
		return fsm.CodeState{Code: code, Refusal: pb.Code_CODE_NOT_ISSUED}, nil
	}
	return fsm.CodeState{Code: code, Refusal: pb.Code_CODE_REDEEMED, Take: batch(), Redemptions: redemptions(code)}, nil
}

func (codes) Takes(fsm.CodeQuery) ([]*pb.Take, string, error) { return []*pb.Take{batch()}, "", nil }

func (codes) Labels(fsm.CodeQuery) ([]fsm.CodeLabel, string, error) {
	return []fsm.CodeLabel{{Name: "spring"}}, "", nil
}

func (codes) Redemptions(fsm.CodeQuery) ([]fsm.Redemption, string, error) {
	return redemptions("V-1"), "", nil
}

func (n *Node) Codes(ctx context.Context, l cluster.Level, space string) (fsm.CodeReader, error) {
	if l == cluster.Local {
		return codes{}, nil
	}
	return codes{}, n.enter(ctx, "Codes", l, space)
}

func (n *Node) ListCodes(ctx context.Context, l cluster.Level, space string, q fsm.CodeListQuery) (fsm.CodePage, error) {
	listed := fsm.ListedCode{Code: "V-1", Take: batch(), UsesLeft: 1}
	return fsm.CodePage{Codes: []fsm.ListedCode{listed}}, n.enter(ctx, "ListCodes", l, space, q)
}

func (n *Node) VerifyCode(ctx context.Context, space, code string) (fsm.CodeState, error) {
	state, _ := codes{}.Verify(code)
	return state, n.enter(ctx, "VerifyCode", space, code)
}

func (n *Node) ChangeCode(ctx context.Context, op *pb.ChangeCode, idem *pb.IdempotencyKey) (*pb.CodeChange, cluster.Outcome) {
	outcome := n.change(ctx, "ChangeCode", op, idem)
	if outcome.Err == nil && op.Code == NotIssued {
		outcome.Err = fsm.ErrCodeNotIssued
	}
	return &pb.CodeChange{Code: op.Code, Take: 1, Time: Now.UnixMilli()}, outcome
}

func (n *Node) RevokeTake(ctx context.Context, op *pb.RevokeTake, idem *pb.IdempotencyKey) cluster.Outcome {
	return n.change(ctx, "RevokeTake", op, idem)
}

func (n *Node) UpdateTake(ctx context.Context, op *pb.UpdateTake, idem *pb.IdempotencyKey) (int64, cluster.Outcome) {
	return op.ExpiresAt, n.change(ctx, "UpdateTake", op, idem)
}
