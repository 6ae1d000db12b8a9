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
// command may be a retry of one that the log has answered, and a retry must get the same answer
// (promise P5). So the front end recalls the answer: it looks for a stored one before it passes
// such a refusal on. This needs no log entry, so it also works while the leader accepts none.

// recallAnswers gives a retry the same answer as the attempt that reached the log. If a command was
// refused without reaching the log, or its outcome is unknown, the state machine may have stored
// the answer to an earlier attempt. That one then replaces the command's entry in answers.
func (w *Writer) recallAnswers(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	var candidates []*pb.Command
	var indexes []int
	for i, answer := range answers {
		if mayHaveStoredAnswer(ctx, commands[i], answer) {
			candidates = append(candidates, commands[i])
			indexes = append(indexes, i)
		}
	}
	if len(candidates) == 0 {
		return
	}

	stored, err := w.storedResults(ctx, candidates)
	if err != nil {
		// A refusal may be wrong, so the client gets this error instead. An unknown outcome is
		// still true, and stays.
		for _, index := range indexes {
			_, answerErr := answers[index].Get()
			if !failure.MaybeDone(answerErr) {
				answers[index] = propose.Answer{Err: err}
			}
		}
		return
	}

	for i, index := range indexes {
		if stored[i] != nil {
			answers[index] = checkedAnswer(w.cfg.Machine, candidates[i], stored[i])
		}
	}
}

// storedResults catches up with the leader, and returns for each command the result that the
// state machine has stored for it, or nil. It must catch up, because an earlier attempt may have
// gone through another node.
func (w *Writer) storedResults(ctx context.Context, commands []*pb.Command) ([]*pb.Result, error) {
	if err := w.cfg.Reads.CatchUp(ctx); err != nil {
		return nil, err
	}
	return w.cfg.Machine.Answered(commands, w.cfg.Now().UnixMilli())
}

// mayHaveStoredAnswer reports whether it is worth looking for a stored answer to cmd, given the
// answer to its latest attempt. A command that the leader refuses now may be the retry of one that
// has succeeded, and must then get that answer.
func mayHaveStoredAnswer(ctx context.Context, cmd *pb.Command, answer propose.Answer) bool {
	switch {
	case answer.Err == nil:
		// A result without a log index comes from a node, not from the state machine.
		refusedByNode := answer.Result.Index == 0 && answer.Result.Code != pb.Code_OK
		return hasIdempotencyKey(cmd) && refusedByNode

	case errors.Is(answer.Err, fsm.ErrOutcomeUnknown):
		// Perhaps the first attempt succeeded, and only the retry after an election was refused.
		// The request id finds that answer even without an idempotency key. The lookup must catch
		// up with the leader, so it needs a ctx that has not ended.
		return ctx.Err() == nil

	case errors.Is(answer.Err, failure.ErrRevoked):
		// The caller has no right to the answer.
		return false

	default:
		// After a transient error the client retries, and can get the stored answer then.
		isPermanent := !failure.Retryable(answer.Err) && !errors.Is(answer.Err, failure.ErrBusy)
		return hasIdempotencyKey(cmd) && isPermanent
	}
}

func hasIdempotencyKey(cmd *pb.Command) bool { return cmd.Idempotency != nil }

// recallTimeout limits how long a node that refuses writes tries to catch up.
const recallTimeout = 200 * time.Millisecond

// recallOrRefuse answers commands on a node that cannot apply them, as on a completely full disk.
// A retry gets its stored answer, and any other command gets the refusal. An old state is good
// enough to find an answer, but not to accept a token, which may have been revoked since, or to
// replay keys, which may have been returned.
func (w *Writer) recallOrRefuse(ctx context.Context, commands []*pb.Command, refusal error) []propose.Answer {
	answers := propose.FailAll(len(commands), refusal)
	if !slices.ContainsFunc(commands, hasIdempotencyKey) {
		return answers
	}

	catchUpCtx, cancel := context.WithTimeout(ctx, recallTimeout)
	defer cancel()

	// The first attempt may have gone through another node, so this one may lack its answer.
	caughtUp := w.cfg.Reads.CatchUp(catchUpCtx) == nil
	now := w.cfg.Now().UnixMilli()

	token := Token(ctx)
	authorized := token == "" || (caughtUp && w.cfg.Machine.HasToken(token, now))
	if !authorized {
		return answers
	}

	// After an error nothing is found, and the refusal remains.
	stored, _ := w.cfg.Machine.Answered(commands, now)
	for i, result := range stored {
		switch {
		case fsm.ReplaysKeys(result) && !caughtUp:
			answers[i] = w.replayAtLeader(ctx, commands[i], refusal)
		case result != nil:
			answers[i] = checkedAnswer(w.cfg.Machine, commands[i], result)
		}
	}
	return answers
}
