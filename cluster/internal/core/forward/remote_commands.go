package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Propose sends the commands in an RPC that they share with those of other requests. It sends
// those that must wait for keys again, in RPCs for their key spaces.
func (r *remoteLeader) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
	ctx, endSpan := r.router.traceForward(ctx, r.id)
	defer endSpan()

	call := r.newCall(ctx, commands)
	if err := r.commands.shared.Add(ctx, call); err != nil {
		return propose.FailAll(len(commands), err)
	}
	answers := call.Wait(ctx, &r.router.timer)

	// A command may need several RPCs, because the leader stops waiting for keys at the earliest
	// deadline of the calls that share one.
	for slices.ContainsFunc(answers, mustWaitForKeys) {
		r.proposeBySpace(ctx, commands, answers)
	}
	return answers
}

// mustWaitForKeys reports whether a command has had no effect, and must be sent again in an RPC
// that may wait for keys.
func mustWaitForKeys(answer propose.Answer) bool { return answer.Err == failure.ErrWouldWait }

// newCall returns a call for the commands of the request with this context.
func (r *remoteLeader) newCall(ctx context.Context, commands []*pb.Command) *propose.Call {
	call := propose.NewCall(ctx, commands, propose.Size(commands))
	call.Origin = r.router.origin(ctx)
	return call
}

// proposeBySpace proposes the commands that must wait for keys, in one call for each key space,
// and replaces their answers.
func (r *remoteLeader) proposeBySpace(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	indexesBySpace := map[string][]int{}
	for i, answer := range answers {
		if mustWaitForKeys(answer) {
			space := r.router.cfg.spaceOf(commands[i])
			indexesBySpace[space] = append(indexesBySpace[space], i)
		}
	}

	// All calls are queued before the first is awaited, so that they wait concurrently.
	calls := map[string]*propose.Call{}
	for space, indexes := range indexesBySpace {
		call := r.newCall(ctx, commandsAt(commands, indexes))
		if err := r.commands.bySpace.add(ctx, space, call); err != nil {
			call.Fail(err)
		}
		calls[space] = call
	}

	for space, call := range calls {
		indexes := indexesBySpace[space]
		for i, answer := range call.Wait(ctx, &r.router.timer) {
			answers[indexes[i]] = answer
		}
	}
}

// spaceOf returns the key space from which the command needs keys, so that the command can wait in that key space's
// queue.
//
// The result can be wrong for a new short link, whose key space may depend on the settings of its domain: this
// node's copy of the settings may be out of date. The command then merely waits in the wrong queue, because the
// leader determines the key space again.
func (c Config) spaceOf(cmd *pb.Command) string {
	if op := cmd.GetLease(); op != nil {
		return op.Keyspace
	}
	if op := cmd.GetTakeCodes(); op != nil {
		return op.Keyspace
	}
	if c.KeyspaceOfNew != nil {
		return c.KeyspaceOfNew(cmd.GetCreateLink())
	}
	return cmd.GetCreateLink().GetKeyspace()
}

// sendCommands sends the calls in one RPC, and answers each of them. It leaves out those whose
// callers have given up. wait says whether the leader may wait for keys.
func (r *remoteLeader) sendCommands(calls []*propose.Call, wait issuer.WaitMode) {
	calls = propose.ClaimWaiting(calls)
	err := r.proposeRPC(calls, wait)

	// One bad command must not fail the other calls.
	if errors.Is(err, peers.ErrUnencodable) {
		calls = propose.DropUnencodable(calls)
		err = r.proposeRPC(calls, wait)
	}

	if err != nil {
		for _, call := range calls {
			call.Fail(err)
		}
	}
}

// proposeRPC makes one RPC with the commands of all calls. It either answers all calls, or
// answers none and returns an error.
func (r *remoteLeader) proposeRPC(calls []*propose.Call, wait issuer.WaitMode) error {
	if len(calls) == 0 {
		return nil
	}

	request := &clusterpb.ProposeRequest{AtOnce: wait == issuer.NoWait}
	deadlines := rpcDeadlines{wait: wait}
	for _, call := range calls {
		deadlines.add(call.Deadline)
		request.Commands = append(request.Commands, call.Commands...)
		if call.Origin != nil {
			request.Origins = append(request.Origins, call.Origin)
		}
	}

	response := &clusterpb.ProposeResponse{}
	err := r.call(deadlines.last, deadlines.forLeader(), peers.MethodPropose, request, response)
	if err != nil {
		return err
	}
	if len(response.Answers) != len(request.Commands) {
		return fmt.Errorf("%w: %d answers to %d commands",
			rpc.ErrNoAnswer, len(response.Answers), len(request.Commands))
	}

	finishCalls(calls, response.Answers, &deadlines)
	return nil
}

// finishCalls hands out the leader's answers to the calls that shared one RPC. There is one answer for each
// command, in the order in which the commands were sent.
func finishCalls(calls []*propose.Call, received []*clusterpb.ProposeAnswer, deadlines *rpcDeadlines) {
	for _, call := range calls {
		answers := make([]propose.Answer, len(call.Commands))
		for i := range answers {
			answers[i] = decodeProposeAnswer(received[i])
			// A call must not time out merely because another call in the RPC had a shorter deadline.
			answers[i].Err = deadlines.errorFor(answers[i].Err, call.Deadline)
		}
		received = received[len(call.Commands):]
		call.Finish(answers)
	}
}

// decodeProposeAnswer reverses encodeProposeAnswer. Later means that the command must wait for
// keys, which the leader does not do in a shared RPC.
func decodeProposeAnswer(answer *clusterpb.ProposeAnswer) propose.Answer {
	if answer.Result != nil {
		return propose.Answer{Result: answer.Result}
	}
	if answer.Later {
		return propose.Answer{Err: failure.ErrWouldWait}
	}
	return propose.Answer{Err: failure.FromCode(uint16(answer.Error), answer.Detail)}
}
