package writes

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Leader is the leader's side of writes, for the front ends of all nodes.
type Leader struct {
	Node       string // this node's id
	Leadership *leadership.Leadership
	Issuer     *issuer.Issuer
	Proposer   propose.Submitter
	Machine    *fsm.Machine
	Now        func() time.Time
}

// Propose adds keys to new links that need one, and proposes the commands. It retries those
// whose refusal is transient. If this node does not lead, the answers are failure.ErrNotLeader.
func (l *Leader) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
	return l.proposeAll(ctx, commands, issuer.MayWait)
}

// ProposeNoWait is Propose, but a command that would have to wait for keys gets the answer
// failure.ErrWouldWait.
func (l *Leader) ProposeNoWait(ctx context.Context, commands []*pb.Command) []propose.Answer {
	return l.proposeAll(ctx, commands, issuer.NoWait)
}

func (l *Leader) proposeAll(ctx context.Context, commands []*pb.Command, wait issuer.WaitMode) []propose.Answer {
	if _, err := l.Leadership.Leading(); err != nil {
		return propose.FailAll(len(commands), err)
	}
	if len(commands) == 1 && l.burnsKeys(commands[0]) {
		return []propose.Answer{l.ProposePaused(ctx, commands[0])}
	}
	if !l.Issuer.Enter() {
		return propose.FailAll(len(commands), failure.ErrNotLeader)
	}
	defer l.Issuer.Leave()

	if len(commands) == 1 && commands[0].GetExcludeKeys() != nil {
		return []propose.Answer{l.proposeExclusion(ctx, commands[0])}
	}

	answers := l.submit(ctx, commands, false, wait)
	for done := (retries{}); ; {
		again, searching := l.selectRetries(ctx, commands, answers, &done, wait)
		if len(again) == 0 {
			return answers
		}
		retried := make([]*pb.Command, len(again))
		for i, at := range again {
			retried[i] = commands[at]
		}
		for i, a := range l.submit(ctx, retried, !searching, wait) {
			answers[again[i]] = a
		}
	}
}

// submit proposes the commands with the keys that they need, and returns unused keys to the
// buffers.
func (l *Leader) submit(ctx context.Context, commands []*pb.Command, again bool, wait issuer.WaitMode) []propose.Answer {
	p := l.prepare(ctx, commands, again, wait)
	answers := p.answers(l.Proposer.Submit(ctx, p.accepted(), p.bytes))
	p.putBack(answers)
	return answers
}

// retries counts how often commands of a call were retried.
type retries struct{ keys, searches int }

const (
	// maxKeyRetries limits how often a link gets another generated key because the previous one was
	// bound in the meantime.
	maxKeyRetries = 3
	// maxSearches limits the retries of a command that searches the links: for a URL while URLs
	// are being indexed, or for an alias while older ones are being claimed. Each retry
	// continues the search, and delays the other requests in its RPC.
	maxSearches = 10
)

// isSearching reports whether a command was refused because its search through the links is not
// finished.
func isSearching(r *pb.Result) bool {
	return r.Code == pb.Code_URLS_NOT_INDEXED || r.Code == pb.Code_ALIASES_NOT_CLAIMED
}

// selectRetries returns the indexes of the commands to retry, and whether any of them continues
// a search.
func (l *Leader) selectRetries(ctx context.Context, commands []*pb.Command, answers []propose.Answer, done *retries, wait issuer.WaitMode) (again []int, searching bool) {
	for i, a := range answers {
		if a.Err != nil {
			continue
		}
		if retry, err := l.shouldRetry(ctx, commands[i], a.Result, *done, wait); err != nil {
			answers[i] = propose.Answer{Err: err}
		} else if retry {
			again = append(again, i)
			searching = searching || isSearching(a.Result)
		}
	}

	if searching {
		done.searches++
	} else {
		done.keys++
	}
	return again, searching
}

// shouldRetry reports whether a command's refusal is transient. If a lease found too few keys, it
// generates more.
func (l *Leader) shouldRetry(ctx context.Context, cmd *pb.Command, r *pb.Result, done retries, wait issuer.WaitMode) (bool, error) {
	switch r.Code {
	case pb.Code_GENERATED_KEY_BOUND:
		return done.keys < maxKeyRetries, nil // it gets another key
	case pb.Code_URLS_NOT_INDEXED, pb.Code_ALIASES_NOT_CLAIMED:
		return done.searches < maxSearches && ctx.Err() == nil, nil
	case pb.Code_NOT_ENOUGH_UNUSED:
		op := cmd.GetLease()
		if take := cmd.GetTakeCodes(); take != nil {
			op = &pb.Lease{Keyspace: take.Keyspace, Count: take.Count}
		}
		if op == nil {
			return false, nil
		}
		if wait == issuer.NoWait {
			return false, failure.ErrWouldWait
		}
		err := l.Issuer.Generate(ctx, issuer.Demand{Keyspace: op.Keyspace, Count: op.Count, Unusable: r.Count})
		return err == nil, err
	default:
		return false, nil
	}
}
