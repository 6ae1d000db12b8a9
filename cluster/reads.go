package cluster

import (
	"context"
	"time"
)

// catchUp waits until this node's state is as fresh as the level requires.
func (n *Node) catchUp(ctx context.Context, l Level) error {
	if l == Local {
		return n.progress.AwaitStart(ctx)
	}
	return n.reads.CatchUp(ctx)
}

// Age returns how far this node's state may lag: it has every change that was acknowledged more than age ago.
// leading reports whether this node is the leader. Age does not allocate, because every redirect calls it.
func (n *Node) Age() (age time.Duration, leading bool) { return n.reads.Age() }
