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

// A retry of a successful command must get the same answer as the first attempt (promise P5 in docs/testing).
// Normally the state machine sees to that. But the leader refuses some commands before they reach the log. For
// example, a client creates a link that gets the key space's last key, misses the response, and retries with the
// same idempotency key. The leader refuses the retry, because no key is left.
//
// So before the node that the client is connected to passes such a refusal on, it looks for a stored answer in its
// own state machine. The lookup needs no log entry, so it works even while the leader accepts no writes.

// recallAnswers makes sure that a retry gets the same answer as an earlier attempt that reached the log. It
// checks each command that was refused before reaching the log, or whose outcome is unknown. If the state
// machine has stored an answer for the command, that stored answer replaces the one in answers.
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

	// The leader may not have seen this attempt, and so may not have checked its token.
	mayGetKeys := !isInvalid(Token(ctx), w.cfg.Machine, w.cfg.Now)
	for i, index := range indexes {
		if stored[i] != nil && (mayGetKeys || len(stored[i].Grants) == 0) {
			answers[index] = checkedAnswer(w.cfg.Machine, candidates[i], stored[i])
		}
	}
}

// storedResults returns the result that the state machine has stored for each command, or nil if there is
// none. It catches up with the leader first, because an earlier attempt may have gone through another node,
// and this node may not have applied it yet.
func (w *Writer) storedResults(ctx context.Context, commands []*pb.Command) ([]*pb.Result, error) {
	if err := w.cfg.Reads.CatchUp(ctx); err != nil {
		return nil, err
	}
	return w.cfg.Machine.Answered(commands, w.cfg.Now().UnixMilli())
}

// mayHaveStoredAnswer reports whether recallAnswers should look for a stored answer to cmd, given the
// answer to the latest attempt. A lookup is worthwhile if the latest attempt failed in a way that could
// hide the success of an earlier attempt.
func mayHaveStoredAnswer(ctx context.Context, cmd *pb.Command, answer propose.Answer) bool {
	switch {
	case answer.Err == nil:
		// A result without a log index comes from a node, not from the state machine.
		refusedByNode := answer.Result.Index == 0 && answer.Result.Code != pb.Code_OK
		return hasIdempotencyKey(cmd) && refusedByNode

	case errors.Is(answer.Err, fsm.ErrOutcomeUnknown):
		// The command may have succeeded although its answer got lost, for example in an election. Look for a
		// stored answer even if the command has no idempotency key, because the state machine also stores answers
		// by request id. But do not look if ctx has ended, because the lookup needs time to catch up with the
		// leader.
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

// recallOrRefuse answers commands on a node that cannot apply new entries, for example because its disk is
// completely full. The commands fail with the given error, except for retries whose earlier answer the state
// machine has stored. Such a retry normally gets the stored answer, as long as this node can confirm that the
// client's access token, if any, is still valid.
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

	// A node that has not caught up cannot tell whether the client's access token was revoked.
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
			// The client may have given the keys back in an entry that this node has not applied.
			answers[i] = w.replayAtLeader(ctx, commands[i], refusal)
		case result != nil:
			answers[i] = checkedAnswer(w.cfg.Machine, commands[i], result)
		}
	}
	return answers
}
