package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This does not compile unless a chunk fits into one command, which lateReleases relies on.
const _ = uint(fsm.MaxLate - keybuf.ChunkKeys)

// Leftovers returns commands that release the keys that were still in the buffers at Close. A node that
// lost leadership sends these commands to the new leader, so that the keys are not wasted. A second call
// returns no commands.
//
// Releasing these keys is safe, because this node never issued them and never will. Keys that were handed
// out, or lent to a new link, had left the buffer before Close. A closed buffer takes no keys back, and is
// empty when it reopens. A command that arrives late or twice does no harm, because the state machine frees
// only keys that still belong to the same lease and never had a link.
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

// lateReleases splits the leftover keys of one buffer into release commands of at most fsm.MaxLate keys
// each. A release is called late if it reaches the log after the term in which its keys were leased. The
// first command also reports how many keys the buffer handed out.
//
// A grant (a run of keys) never needs splitting: it has at most keybuf.ChunkKeys keys, which fit into one
// command.
func lateReleases(space string, leftover *pb.Release) []*pb.Command {
	var commands []*pb.Command
	op := &pb.Release{Keyspace: space, Term: leftover.Term, HandedOut: leftover.HandedOut}
	room := uint64(fsm.MaxLate)

	for _, g := range leftover.Grants {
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
