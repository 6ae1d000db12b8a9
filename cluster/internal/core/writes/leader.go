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

	// CheckRollback returns an error if the leader must not declare a rollback now.
	CheckRollback func(context.Context) error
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

// proposeAll implements Propose and ProposeNoWait. Commands that may forbid buffered keys arrive alone in
// their call, and go through ProposePaused or proposeExclusion.
func (l *Leader) proposeAll(ctx context.Context, commands []*pb.Command, wait issuer.WaitMode) []propose.Answer {
	if _, err := l.Leadership.Leading(); err != nil {
		return propose.FailAll(len(commands), err)
	}
	if len(commands) == 1 && (l.burnsKeys(commands[0]) || propose.Retires(commands[0])) {
		return []propose.Answer{l.ProposePaused(ctx, commands[0])}
	}

	// Enter fails while the leader accepts no commands, for example during a leadership transfer.
	//
	// Enter also registers this call, because the call may borrow keys for new links from the leader's
	// buffers. Before the leader empties its buffers, it waits briefly for all registered calls to put back
	// the keys that they did not use. Otherwise those keys would be wasted.
	if !l.Issuer.Enter() {
		return propose.FailAll(len(commands), failure.ErrNotLeader)
	}
	defer l.Issuer.Leave()

	if len(commands) == 1 && commands[0].GetExcludeKeys() != nil {
		return []propose.Answer{l.proposeExclusion(ctx, commands[0])}
	}

	// A command that probably finds an existing link for its URL gets no key at first. If it
	// needs one after all, the retry adds it.
	answers := l.submit(ctx, commands, keyUnlessURLExists, wait)
	l.retryTransient(ctx, commands, answers, wait)
	checkReplays(l.Machine, commands, answers)
	return answers
}

// submit makes one attempt: it proposes the admissible commands with the keys that they need,
// and returns unused keys to the buffers. It returns an answer for every command.
func (l *Leader) submit(ctx context.Context, commands []*pb.Command, policy keyPolicy, wait issuer.WaitMode) []propose.Answer {
	p := l.prepare(ctx, commands, policy, wait)

	allowRefills := l.releaseAliases(ctx, p, wait)
	fromLog := l.Proposer.Submit(ctx, p.accepted(), p.bytes)
	allowRefills()

	answers := p.mergeAnswers(fromLog)
	p.repayLoans(answers)
	return answers
}
