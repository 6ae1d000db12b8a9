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

// burnsKeys reports whether cmd may burn keys that are in the leader's buffers. To burn a key is to mark it
// as used for good, because somebody may already have it. Three commands burn keys:
//
//   - A restore.
//   - BurnKeys, which reports the keys that the losing side of a split brain may have issued.
//   - A floor for an existing key space. Keys are numbered, and a floor burns all free keys below a number.
//
// These commands must go through ProposePaused, or the leader would still hand out burned keys from its
// buffers.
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

// ProposePaused proposes a command that burns keys (see burnsKeys) or retires a key space. The leader's
// buffers may hold keys that the command forbids. So ProposePaused ensures that the leader afterwards issues
// keys only from new leases, even if the command's outcome is unknown:
//
//  1. The leader pauses: it leases no keys and accepts no other commands.
//  2. It releases all buffered keys to unused_keys.
//  3. It proposes the command.
//  4. It starts over as if newly elected: it waits until all proposed entries are applied, and fills new
//     buffers.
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

	// Do not simply unpause: if the proposal times out, the command may still commit later. Restart ends
	// the pause only after a barrier, when all earlier entries are applied. If the term is already over,
	// Restart does nothing, and the pause ends when this node next becomes the leader.
	defer l.Leadership.Restart(term)
	return l.submitInTerm(ctx, cmd, term)
}

// submitInTerm proposes the command for ProposePaused, after the buffers were emptied in the given term. The
// command must not take effect in a later term, whose leader has filled new buffers. For example, this
// goroutine could stall until the node is elected again, and then burn keys that are in the new buffer.
//
// A restore and a BurnKeys carry the term, and the state machine refuses them with NOT_STOPPED in any other
// term. The commands that set a floor or retire a key space have no such field, so the proposer checks the
// term instead (propose.InTerm).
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
