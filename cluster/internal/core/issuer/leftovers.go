package issuer

import (
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const _ = uint(fsm.MaxLate - keybuf.ChunkKeys) // a chunk fits into one command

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
		left := b.Leftover()
		if left == nil || len(left.Grants) == 0 {
			continue
		}

		op, room := &pb.Release{Keyspace: space, Term: left.Term, HandedOut: left.HandedOut}, uint64(fsm.MaxLate)
		for _, g := range left.Grants {
			if g.Count > room {
				commands = append(commands, &pb.Command{Op: &pb.Command_Release{Release: op}})
				op, room = &pb.Release{Keyspace: space, Term: left.Term}, fsm.MaxLate
			}
			op.Grants, room = append(op.Grants, g), room-g.Count
		}
		commands = append(commands, &pb.Command{Op: &pb.Command_Release{Release: op}})
	}

	return commands
}
