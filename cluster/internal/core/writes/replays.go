package writes

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// checkReplays keeps a retry from getting keys that its client no longer owns. A retry normally gets the
// stored answer of the first attempt. checkReplays replaces that answer with a refusal in the cases that
// [fsm.Machine.CheckReplay] lists, for example if the client has since given back one of its keys.
//
// The given state machine must have applied all entries that were committed before the commands arrived. Otherwise
// the check could miss that keys were given back.
func checkReplays(machine *fsm.Machine, commands []*pb.Command, answers []propose.Answer) {
	for i, answer := range answers {
		if answer.Result.GetReplayed() {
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

// replayAtLeader forwards a retried request for keys to the leader. Use it when this node has the stored answer to
// the first attempt, but could not catch up with the leader. This node must not return that answer itself: the
// client may have given the keys back since, and only an up-to-date node can know that.
//
// If the leader does not answer, the command fails with the given error.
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

	// Normally this node has already applied the answer, which is that of the first attempt. But if the
	// stored answer has just expired, the leader has executed the command anew.
	w.awaitApplied(ctx, commands, answers)
	return answers[0]
}
