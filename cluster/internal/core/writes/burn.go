package writes

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// burnsKeys reports whether cmd may burn keys that are in the leader's buffers. To burn a key is
// to block it for good, because somebody may already have it. A restore does that, the report of a
// split brain's loser, and a floor (a position below which no key is issued) for a key space that
// already exists. Such a command must go through ProposePaused, or the leader would still issue the
// burned keys from its buffers.
func (l *Leader) burnsKeys(cmd *pb.Command) bool {
	if propose.IsRestore(cmd) || cmd.GetBurnKeys() != nil {
		return true
	}

	// In command sets before RaisedFloors, only a new key space can get a floor.
	if !propose.HasFloor(cmd) || l.Machine.Version() < cmdset.RaisedFloors {
		return false
	}

	// A key space that does not exist yet has no buffer. The only other command with a floor is
	// UpdateKeyspace, which is meant for one that exists.
	if op := cmd.GetCreateKeyspace(); op != nil {
		_, _, err := l.Machine.Space(op.GetKeyspace().GetName())
		return err == nil
	}
	return true
}

// ProposePaused proposes a command that burns keys (see burnsKeys) or retires a key space. After
// the command, the leader issues keys only from new leases, whatever the outcome of the proposal.
//
// The leader pauses, so it issues no keys and accepts no other commands. It returns all buffered
// keys through the log, and only then proposes the command. Afterwards it starts over as after an
// election: it passes a barrier (package leadership), and fills new buffers.
func (l *Leader) ProposePaused(ctx context.Context, cmd *pb.Command) propose.Answer {
	if !l.Leadership.Pause() {
		// Another caller has paused the leader, to hand over leadership or to burn keys.
		// ErrNotLeader makes the front end retry.
		return propose.Answer{Err: failure.ErrNotLeader}
	}
	if l.hasInvalidToken(cmd) {
		l.Leadership.Unpause()
		return propose.Answer{Err: failure.ErrRevoked}
	}
	term, err := l.Leadership.Leading()
	if err != nil {
		l.Leadership.Unpause()
		return propose.Answer{Err: err}
	}

	if err := l.Issuer.Release(ctx, term, issuer.MayResume); err != nil {
		// Resume reopens the buffers and ends the pause. The command has not been proposed, so
		// the front end may retry it, which ErrNotLeader makes it do.
		l.Issuer.Resume(term)
		return propose.Answer{Err: failure.ErrNotLeader}
	}

	// Unpause would come too early, because the command may still be on its way through the log.
	// Restart ends the pause after a barrier. If the term is over, Restart does nothing, and the
	// pause ends when this node next leads.
	defer l.Leadership.Restart(term)
	return l.submitInTerm(ctx, cmd, term)
}

// submitInTerm proposes the command of ProposePaused, once the buffers of the term are empty. It
// writes the term into a restore or a report, because the leader of another term may have keys in
// its buffers. In another term, the state machine refuses the command with NOT_STOPPED. A floor and
// a retirement name no term, so the proposer checks it. Otherwise this goroutine could stall until
// the node is elected again, and its new buffer would keep keys below the floor.
func (l *Leader) submitInTerm(ctx context.Context, cmd *pb.Command, term uint64) propose.Answer {
	// Change a copy, because an earlier attempt may still be sending the original to another node.
	// The token has been checked, and the log does not need it.
	cmd = proto.CloneOf(cmd)
	cmd.Token = ""
	if op := cmd.GetBurnKeys(); op != nil {
		op.Term = term
	}
	if op := cmd.GetRestoreBackup(); op != nil {
		op.Term = term
		// Grow lets a key space continue with longer keys if the restore burns more than it has. In
		// command sets before Growth, key spaces cannot grow.
		op.Grow = l.Machine.Version() >= cmdset.Growth
	}

	answer := l.Proposer.Submit(propose.InTerm(ctx, term), []*pb.Command{cmd}, proto.Size(cmd))[0]
	if answer.Err == nil && answer.Result.Code == pb.Code_NOT_STOPPED {
		// Another term has begun.
		return propose.Answer{Err: failure.ErrNotLeader}
	}
	return answer
}
