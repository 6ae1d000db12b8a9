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
	Label     string        // a name for the codes, such as that of a campaign
	Uses      uint64        // how often each code can be redeemed; 0 means once
	ExpiresAt int64         // when they expire, in Unix milliseconds; 0 means never
	TTL       time.Duration // how long they are valid, instead of ExpiresAt
}

// Codes returns the reader of a redeemable key space, once this node is as up to date as level
// requires. Get a new reader for each request: it does not know key lengths that are added later.
func (n *Node) Codes(ctx context.Context, level Level, space string) (fsm.CodeReader, error) {
	if err := n.CatchUp(ctx, level); err != nil {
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
	if err != nil || !n.isOverdue(state) {
		return state, err
	}

	if err := n.advanceClock(ctx, space); err != nil {
		return fsm.CodeState{}, err
	}
	return codes.Verify(code)
}

// isOverdue reports whether a code is valid by the replicated clock, but has expired by this
// node's.
func (n *Node) isOverdue(state fsm.CodeState) bool {
	expiresAt := state.Take.GetExpiresAt()
	if state.Refusal != pb.Code_OK || expiresAt == 0 {
		return false
	}
	return expiresAt <= n.cfg.Now().UnixMilli()
}

// advanceClock brings the replicated clock up to date, with an update of a key space that changes
// nothing.
func (n *Node) advanceClock(ctx context.Context, space string) error {
	noChange := &pb.UpdateKeyspace{Keyspace: space}
	cmd := &pb.Command{Op: &pb.Command_UpdateKeyspace{UpdateKeyspace: noChange}}
	_, err := n.writes.WriteOne(ctx, cmd)

	// An unknown outcome would tell the caller that it may have changed something, but it has only
	// asked for a read.
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		return fmt.Errorf("%w: the cluster's clock could not be advanced", ErrNoLeader)
	}
	return err
}

// ChangeCode redeems a code, undoes a redemption, or revokes the code. The code may be spelled as
// somebody has typed it. A change that has succeeded is safe to repeat, so only a refusal is stored
// under the idempotency key.
func (n *Node) ChangeCode(ctx context.Context, op *pb.ChangeCode, idem *Idempotency) (*pb.CodeChange, Outcome) {
	// This node corrects the spelling, such as look-alike characters, before it writes the command.
	// That must not happen while the command is applied, because Unicode's tables differ between
	// builds. Unless the code has its canonical spelling already, the node catches up first: the
	// key space may be new, or have grown.
	code, ok := n.machine.RespellCode(op.Keyspace, op.Code)
	if !ok || code != op.Code {
		if err := n.CatchUp(ctx, Linearizable); err != nil {
			return nil, Outcome{Err: err}
		}

		code, _ = n.machine.RespellCode(op.Keyspace, op.Code)
		op = &pb.ChangeCode{
			Action:    op.Action,
			Keyspace:  op.Keyspace,
			Code:      code,
			Reference: op.Reference,
		}
	}

	answer := n.write(ctx, idem, &pb.Command{Op: &pb.Command_ChangeCode{ChangeCode: op}})
	return answer.Result.GetCodeChange(), outcomeOf(answer)
}

// RevokeTake revokes all codes of a take. Outcome.Count is their number.
func (n *Node) RevokeTake(ctx context.Context, op *pb.RevokeTake, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_RevokeTake{RevokeTake: op}})
}

// UpdateTake changes when the codes of a take expire. It returns the new time in Unix
// milliseconds, or 0 for never. Outcome.Count is the number of the codes.
func (n *Node) UpdateTake(ctx context.Context, op *pb.UpdateTake, idem *Idempotency) (expiresAt int64, _ Outcome) {
	answer := n.write(ctx, idem, &pb.Command{Op: &pb.Command_UpdateTake{UpdateTake: op}})
	return answer.Result.GetExpiresAt(), outcomeOf(answer)
}
