package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This does not compile unless a chunk fits into one command, which lateReleases relies on.
const _ = uint(fsm.MaxLate - keybuf.ChunkKeys)

// Leftovers returns the commands that release what the buffers held when they closed. A deposed
// leader that is still running sends them to the new leader. A second call returns none.
//
// Nobody has those keys, and nobody gets them from this node: keys that were handed out, or
// lent to a link that is being created, have left the buffer. A closed buffer takes none back,
// and is empty when it opens again. The state machine checks what others did with the keys in
// the meantime, so a late or duplicate command does no harm.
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

// lateReleases splits the leftover of one buffer into releases of at most fsm.MaxLate keys. They
// are late because they reach the log after the term of their leases. The first one also reports
// the keys that were handed out. No grant needs splitting, because a buffer stores its keys in
// grants of at most keybuf.ChunkKeys, which fit into one release.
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
