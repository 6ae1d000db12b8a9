package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// CodeTerms are what the codes of one take have in common. Only redeemable key spaces accept terms.
type CodeTerms struct {
	Label     string
	Uses      uint64        // of each code; 0: once
	ExpiresAt int64         // in Unix milliseconds; 0: never
	TTL       time.Duration // instead of ExpiresAt
}

// Codes returns the reader of a redeemable key space.
func (n *Node) Codes(ctx context.Context, l Level, space string) (fsm.CodeReader, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	return n.machine.Codes(space)
}

// VerifyCode returns the state of a code. The read is linearizable.
//
// Codes expire by the replicated clock, because a node's own clock can go back. The replicated
// one stands still while nobody writes. So if a valid code has expired by this node's clock,
// VerifyCode writes an entry and looks again.
func (n *Node) VerifyCode(ctx context.Context, space, code string) (fsm.CodeState, error) {
	codes, err := n.Codes(ctx, Linearizable, space)
	if err != nil {
		return fsm.CodeState{}, err
	}

	state, err := codes.Verify(code)
	if expires := state.Take.GetExpiresAt(); err != nil ||
		state.Refusal != pb.Code_OK ||
		expires == 0 ||
		expires > n.cfg.Now().UnixMilli() {
		return state, err
	}

	noChange := &pb.Command{Op: &pb.Command_UpdateKeyspace{UpdateKeyspace: &pb.UpdateKeyspace{Keyspace: space}}}
	if _, err = n.writes.WriteOne(ctx, noChange); errors.Is(err, fsm.ErrOutcomeUnknown) {
		err = fmt.Errorf("%w: the cluster's clock could not be advanced", ErrNoLeader) // the caller has changed nothing
	}
	if err != nil {
		return fsm.CodeState{}, err
	}
	return codes.Verify(code)
}

// ChangeCode redeems a code, undoes a redemption, or revokes the code. Only a refusal is stored
// under the idempotency key, because the command may be repeated anyway. The code may be
// spelled as somebody has typed it.
func (n *Node) ChangeCode(ctx context.Context, op *pb.ChangeCode, idem *Idempotency) (*pb.CodeChange, Outcome) {
	if code, ok := n.machine.RespellCode(op.Keyspace, op.Code); !ok || code != op.Code {
		if err := n.catchUp(ctx, Linearizable); err != nil { // the key space may be new, or have grown
			return nil, Outcome{Err: err}
		}
		code, _ = n.machine.RespellCode(op.Keyspace, op.Code)
		op = &pb.ChangeCode{Action: op.Action, Keyspace: op.Keyspace, Code: code, Reference: op.Reference}
	}
	a := n.writes.Write(ctx, []*pb.Command{{Idempotency: idem.command(), Op: &pb.Command_ChangeCode{ChangeCode: op}}})[0]
	return a.Result.GetCodeChange(), outcomeOf(a)
}

// RevokeTake revokes all codes of a take. Outcome.Count is their number.
func (n *Node) RevokeTake(ctx context.Context, op *pb.RevokeTake, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_RevokeTake{RevokeTake: op}})
}

// UpdateTake changes when the codes of a take expire. It returns the new time in Unix
// milliseconds, or 0 for never. Outcome.Count is the number of the codes.
func (n *Node) UpdateTake(ctx context.Context, op *pb.UpdateTake, idem *Idempotency) (expiresAt int64, _ Outcome) {
	cmd := &pb.Command{Idempotency: idem.command(), Op: &pb.Command_UpdateTake{UpdateTake: op}}
	a := n.writes.Write(ctx, []*pb.Command{cmd})[0]
	return a.Result.GetExpiresAt(), outcomeOf(a)
}
