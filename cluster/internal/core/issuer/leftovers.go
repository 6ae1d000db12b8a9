package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This does not compile unless a chunk fits into one command, which lateReleases relies on.
const _ = uint(fsm.MaxLate - keybuf.ChunkKeys)

// Leftovers returns commands that give back the keys that were left in this node's buffers when it lost
// leadership (see [Issuer.Close]). The node sends the commands to the new leader, which marks the keys as
// unused again, so that they are not wasted. A second call returns no commands.
//
// Giving these keys back cannot cause a key to be issued twice:
//
//   - No client or link has any of them. Keys that were handed out, or picked for a new link, left the buffers
//     before Close, and cannot return to a closed buffer.
//   - This node will never hand them out, because it starts each term with empty buffers.
//   - A command that arrives late or twice does no harm. The state machine skips any key that was reserved again in
//     the meantime, or that ever had a link.
func (is *Issuer) Leftovers() (commands []*pb.Command) {
	is.mu.Lock()
	defer is.mu.Unlock()

	for space, b := range is.buffers {
		leftover := b.Leftover()
		if leftover != nil && len(leftover.Grants) > 0 {
			commands = append(commands, lateReleases(space, leftover)...)
		}
	}
	return commands
}

// lateReleases returns the commands with which a former leader gives back the keys that were left in one of
// its buffers. The commands are "late" because they reach the log after that leader's term. Each command
// holds at most fsm.MaxLate keys. The first one also reports how many keys the buffer handed out.
func lateReleases(space string, leftover *pb.Release) []*pb.Command {
	var commands []*pb.Command
	op := &pb.Release{Keyspace: space, Term: leftover.Term, HandedOut: leftover.HandedOut}
	room := uint64(fsm.MaxLate)

	for _, g := range leftover.Grants {
		// g never needs splitting: it has at most keybuf.ChunkKeys keys, which fit into one command.
		if g.Count > room {
			commands = append(commands, releaseCommand(op))
			op = &pb.Release{Keyspace: space, Term: leftover.Term}
			room = fsm.MaxLate
		}
		op.Grants = append(op.Grants, g)
		room -= g.Count
	}
	return append(commands, releaseCommand(op))
}
