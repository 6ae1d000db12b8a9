package writes

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Leader is the leader's side of writes, for the front ends of all nodes. It has no state of its own.
type Leader struct {
	Node       string // its id
	Leadership *leadership.Leadership
	Issuer     *issuer.Issuer
	Proposer   propose.Submitter
	Machine    *fsm.Machine
	Now        func() time.Time
}

// Propose adds keys to new links that need one, and proposes the commands. It retries those whose refusal
// is transient. If this node does not lead, the answers are failure.ErrNotLeader.
func (l *Leader) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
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
	answers := l.submit(ctx, commands, false)
	for done := (repeats{}); ; {
		again, searching := l.transient(ctx, commands, answers, &done)
		if len(again) == 0 {
			return answers
		}
		repeated := make([]*pb.Command, len(again))
		for i, at := range again {
			repeated[i] = commands[at]
		}
		for i, a := range l.submit(ctx, repeated, !searching) {
			answers[again[i]] = a
		}
	}
}

// submit proposes the commands with the keys that they need, and returns unused keys to the buffers.
func (l *Leader) submit(ctx context.Context, commands []*pb.Command, again bool) []propose.Answer {
	p := l.prepare(ctx, commands, again)
	answers := p.answers(l.Proposer.Submit(ctx, p.accepted(), p.bytes))
	p.putBack(answers)
	return answers
}

// repeats counts how often commands of a call were repeated.
type repeats struct{ keys, searches int }

const (
	// maxKeyRepeats limits how often a link gets another generated key because the previous one was
	// bound in the meantime.
	maxKeyRepeats = 3
	// maxSearches limits the repeats that each search through more links: for a URL while URLs are
	// being indexed, or for an alias while older ones are being claimed. Other requests in the same
	// RPC wait too.
	maxSearches = 10
)

// searches reports whether the refusal ends once all links have been searched.
func searches(r *pb.Result) bool {
	return r.Code == pb.Code_URLS_NOT_INDEXED || r.Code == pb.Code_ALIASES_NOT_CLAIMED
}

// transient returns the indexes of the commands to repeat, and whether some of them search through more
// links.
func (l *Leader) transient(ctx context.Context, commands []*pb.Command, answers []propose.Answer, done *repeats) (again []int, searching bool) {
	for i, a := range answers {
		if a.Err != nil {
			continue
		}
		if repeat, err := l.shouldRetry(ctx, commands[i], a.Result, *done); err != nil {
			answers[i] = propose.Answer{Err: err}
		} else if repeat {
			again = append(again, i)
			searching = searching || searches(a.Result)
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
func (l *Leader) shouldRetry(ctx context.Context, cmd *pb.Command, r *pb.Result, done repeats) (bool, error) {
	switch r.Code {
	case pb.Code_GENERATED_KEY_BOUND:
		return done.keys < maxKeyRepeats, nil // it gets another key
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
		if await.IsNoWait(ctx) {
			return false, failure.ErrLater
		}
		err := l.Issuer.Generate(ctx, op.Keyspace, op.Count)
		if errors.Is(err, fsm.ErrKeyspaceExhausted) {
			return false, nil
		}
		return err == nil, err
	default:
		return false, nil
	}
}
