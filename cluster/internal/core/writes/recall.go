package writes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A leader refuses some commands without the log, for example because no key is left. But the
// command may be a retry of one that the log has answered (P5). So the front end looks for a
// stored answer before it passes such a refusal on. This needs no log entry, so it also works
// while the leader accepts none.

// recallAnswers replaces refusals that did not come from the log with the stored answers, where
// there are any.
func (w *Writer) recallAnswers(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	var refused []*pb.Command
	var at []int
	for i, a := range answers {
		if mayBeAnswered(ctx, commands[i], a) {
			refused, at = append(refused, commands[i]), append(at, i)
		}
	}

	if len(refused) == 0 {
		return
	}

	var stored []*pb.Result
	err := w.cfg.Reads.CatchUp(ctx)
	if err == nil {
		stored, err = w.cfg.Machine.Answered(refused, w.cfg.Now().UnixMilli())
	}

	for j, i := range at {
		switch _, refusal := answers[i].Get(); {
		case err == nil && stored[j] != nil:
			answers[i] = propose.Answer{Result: stored[j]}
		case err != nil && !failure.MaybeDone(refusal): // the refusal may be wrong
			answers[i] = propose.Answer{Err: err}
		}
	}
}

// mayBeAnswered reports whether it is worth looking for a stored answer to cmd, whose latest
// attempt ended with a.
func mayBeAnswered(ctx context.Context, cmd *pb.Command, a propose.Answer) bool {
	switch {
	case a.Err == nil:
		return cmd.Idempotency != nil && a.Result.Index == 0 && a.Result.Code != pb.Code_OK
	case errors.Is(a.Err, fsm.ErrOutcomeUnknown): // perhaps only the retry after an election was refused
		return ctx.Err() == nil
	case errors.Is(a.Err, failure.ErrRevoked): // the caller has no right to the answer
		return false
	}
	return cmd.Idempotency != nil && !failure.Retryable(a.Err) && !errors.Is(a.Err, failure.ErrBusy)
}

// recallTimeout limits how long a node with a completely full disk tries to catch up. If it
// lacks entries, it cannot store them.
const recallTimeout = 200 * time.Millisecond

// recallOrRefuse answers commands on a node that cannot write: retries with their stored
// answers, and all others with the refusal. An old state is good enough to find an answer, but
// not to accept a token, which may have been revoked since.
func (w *Writer) recallOrRefuse(ctx context.Context, commands []*pb.Command, refusal error) []propose.Answer {
	answers := propose.FailAll(len(commands), refusal)
	if !slices.ContainsFunc(commands, func(cmd *pb.Command) bool { return cmd.Idempotency != nil }) {
		return answers
	}

	ctx, cancel := context.WithTimeout(ctx, recallTimeout)
	defer cancel()

	current := w.cfg.Reads.CatchUp(ctx) == nil // the first attempt may have gone through another node
	now := w.cfg.Now().UnixMilli()
	if id := Token(ctx); id != "" && !(current && w.cfg.Machine.HasToken(id, now)) {
		return answers
	}

	stored, _ := w.cfg.Machine.Answered(commands, now) // after an error, the refusal remains
	for i, result := range stored {
		if result != nil {
			answers[i] = propose.Answer{Result: result}
		}
	}
	return answers
}
