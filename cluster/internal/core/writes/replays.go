package writes

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// checkReplays replaces each answer that replays returned keys or revoked codes by a refusal. The
// state machine must have applied all entries that were committed before the commands arrived.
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

// replayAtLeader answers a retried request for keys on a node that has its stored answer, but
// cannot catch up. The keys may have been returned since, which only the leader can tell. The
// leader's answer has the log index of the first attempt, so this node need not apply anything. If
// the leader does not answer, the command gets the node's own refusal.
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
