package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	// maxKeyRetries limits how often a link gets another generated key because the previous one was
	// bound in the meantime.
	maxKeyRetries = 3
	// maxSearches limits how often the leader retries a command that cannot run until the state machine has scanned
	// all links, for example to build the index of URLs. Each retry advances the scan by one step. A follower
	// forwards many requests in one RPC, and these all wait for the retries, so there must be a limit.
	maxSearches = 10
)

// retryCounts counts the retries of one call so far.
type retryCounts struct {
	searches int // retries in which a command continued a search
	keys     int // all other retries, which were for lack of a usable key
}

// retryTransient retries the commands that the state machine refused for a temporary reason, and updates
// answers, until every answer is final. There are three such reasons:
//
//   - The leader gave a new link a key that another link already uses. The leader retries with another
//     key, up to maxKeyRetries times.
//   - The command must wait for a scan of all links, such as the scan that builds the URL index. Each
//     retry advances the scan, up to maxSearches times.
//   - The state machine has too few unused keys. The leader generates more, and then retries.
func (l *Leader) retryTransient(ctx context.Context, commands []*pb.Command, answers []propose.Answer, wait issuer.WaitMode) {
	var counts retryCounts
	for {
		indexes, searching := l.selectRetries(ctx, commands, answers, counts, wait)
		if len(indexes) == 0 {
			return
		}

		// While a search goes on, it may still find a link that makes a key unnecessary.
		policy := keyAlways
		if searching {
			policy = keyUnlessURLExists
			counts.searches++
		} else {
			counts.keys++
		}

		retried := make([]*pb.Command, len(indexes))
		for i, index := range indexes {
			retried[i] = commands[index]
		}
		for i, answer := range l.submit(ctx, retried, policy, wait) {
			answers[indexes[i]] = answer
		}
	}
}

// selectRetries returns the indexes of the commands to retry, and whether any of them continues
// a search. If the preparation of a retry fails, that error becomes the command's answer.
func (l *Leader) selectRetries(
	ctx context.Context,
	commands []*pb.Command,
	answers []propose.Answer,
	counts retryCounts,
	wait issuer.WaitMode,
) (indexes []int, searching bool) {
	for i, answer := range answers {
		if answer.Err != nil {
			continue
		}

		retry, err := l.prepareRetry(ctx, commands[i], answer.Result, counts, wait)
		if err != nil {
			answers[i] = propose.Answer{Err: err}
			continue
		}
		if retry {
			indexes = append(indexes, i)
			searching = searching || isSearching(answer.Result)
		}
	}
	return indexes, searching
}

// isSearching reports whether a command was refused because the state machine has not finished a scan of all
// links. Such a scan either builds the index of URLs, or looks for aliases (link names that clients chose)
// that happen to be keys of a new key space. Each retry of the command advances the scan.
func isSearching(result *pb.Result) bool {
	return result.Code == pb.Code_URLS_NOT_INDEXED || result.Code == pb.Code_ALIASES_NOT_CLAIMED
}

// prepareRetry reports whether a command with this result should be proposed again. If the
// command found too few unused keys, it first generates more.
func (l *Leader) prepareRetry(
	ctx context.Context,
	cmd *pb.Command,
	result *pb.Result,
	counts retryCounts,
	wait issuer.WaitMode,
) (retry bool, err error) {
	switch {
	case result.Code == pb.Code_GENERATED_KEY_BOUND:
		// The generated key already has a link, so the new link gets another key.
		return counts.keys < maxKeyRetries, nil

	case isSearching(result):
		return counts.searches < maxSearches && ctx.Err() == nil, nil

	case result.Code == pb.Code_NOT_ENOUGH_UNUSED:
		demand, ok := demandOf(cmd, result)
		if !ok {
			return false, nil
		}
		// Generating keys takes a log entry, which would delay the other requests in the RPC.
		if wait == issuer.NoWait {
			return false, failure.ErrWouldWait
		}
		err := l.Issuer.Generate(ctx, demand)
		return err == nil, err

	default:
		return false, nil
	}
}

// demandOf tells the leader how many keys to generate for a command that the state machine refused for lack
// of unused keys (NOT_ENOUGH_UNUSED). ok is false unless the command asks for a number of keys or voucher
// codes.
func demandOf(cmd *pb.Command, refusal *pb.Result) (demand issuer.Demand, ok bool) {
	// refusal.Count is how many unused keys cannot be issued: they are excluded or contain a blocked word.
	if op := cmd.GetLease(); op != nil {
		return issuer.Demand{Keyspace: op.Keyspace, Count: op.Count, Unusable: refusal.Count}, true
	}
	if op := cmd.GetTakeCodes(); op != nil {
		return issuer.Demand{Keyspace: op.Keyspace, Count: op.Count, Unusable: refusal.Count}, true
	}
	return issuer.Demand{}, false
}
