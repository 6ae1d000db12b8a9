package writes

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// checkReplays refuses the replay of a stored answer if any of its keys was returned since, or if all its
// voucher codes were revoked. The state machine must have applied all entries that were committed before the
// commands arrived.
func checkReplays(machine *fsm.Machine, commands []*pb.Command, answers []propose.Answer) {
	for i, answer := range answers {
		if fsm.ReplaysKeys(answer.Result) {
			answers[i] = checkedAnswer(machine, commands[i], answer.Result)
		}
	}
}

// checkedAnswer is checkReplays for the result of one command.
func checkedAnswer(machine *fsm.Machine, cmd *pb.Command, result *pb.Result) propose.Answer {
	checked, err := machine.CheckReplay(cmd, result)
	if err != nil {
		return propose.Answer{Err: err}
	}
	return propose.Answer{Result: checked}
}

// replayTimeout limits how long a node that refuses writes waits for the leader to replay keys.
const replayTimeout = 2 * time.Second

// replayAtLeader forwards a retried key request to the leader. This node has the stored answer but cannot
// catch up, so it cannot tell whether the client has returned the keys since. The leader can.
//
// The leader's answer carries the log index of the first attempt, which this node has already applied, so
// there is normally nothing to wait for. If the leader does not answer, the command fails with the error in
// refusal.
func (w *Writer) replayAtLeader(ctx context.Context, cmd *pb.Command, refusal error) propose.Answer {
	ctx, cancel := context.WithTimeout(ctx, replayTimeout)
	defer cancel()

	commands := []*pb.Command{cmd}
	w.requests.Assign(commands)
	defer w.requests.Finish(commands)

	answers := w.forwardInParts(ctx, commands)
	if answers[0].Err != nil {
		return propose.Answer{Err: refusal}
	}

	// If the stored answer has just expired, the leader has executed the command anew.
	w.awaitApplied(ctx, commands, answers)
	return answers[0]
}
