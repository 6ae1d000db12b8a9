package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A deposed leader that is still running returns the keys left in its buffers, through the
// new leader. Nobody has those keys, and nobody gets them from this node: keys that were
// handed out, or lent to a link that is being created, have left the buffer, and a closed
// buffer takes none back and is empty when it opens again. The log checks what others did
// with the keys in the meantime (fsm/deposed.go), so a late or repeated command does no harm.
// A node tries once, and not if it leads again first.

const (
	giveBackTime     = 10 * time.Minute // a node that is cut off waits this long for another leader
	giveBackCommands = 4                // proposed at once: they fit into one log entry
)

// leftovers returns the commands that release what the buffers held when they closed.
func (n *Node) leftovers() (commands []*pb.Command) {
	n.keys.mu.Lock()
	defer n.keys.mu.Unlock()
	for space, b := range n.keys.buffers {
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

const _ = uint(fsm.MaxLate - keybuf.ChunkKeys) // a chunk fits into one command

// startGivingBack returns the keys left in the buffers, in the background until stop.
func (n *Node) startGivingBack(ctx context.Context) (stop func()) {
	commands := n.leftovers()
	if len(commands) == 0 {
		return func() {}
	}
	ctx, stop = context.WithTimeout(ctx, giveBackTime)
	n.spawn(func(context.Context) {
		defer stop()
		count, err := n.giveBack(ctx, commands)
		if err != nil {
			n.log.Warn("buffered keys are lost", "returned", count, "reason", err)
			return
		}
		n.log.Info("buffered keys returned through the new leader", "count", count)
	})
	return stop
}

func (n *Node) giveBack(ctx context.Context, commands []*pb.Command) (count int, err error) {
	for to := n.leader.current(); to.id == "" || to.id == n.cfg.NodeID; to = n.leader.current() {
		if ctx.Err() != nil {
			return 0, ErrNoLeader
		}
		to.awaitChange(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, await.MaxRequestTime)
	defer cancel()
	for some := range slices.Chunk(commands, giveBackCommands) {
		for _, a := range n.write(ctx, some) {
			o := outcomeOf(a)
			if o.Err != nil {
				return count, o.Err
			}
			count += o.Count
		}
	}
	return count, nil
}
