package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/fsm"
)

func (n *Node) WatchLinks(ctx context.Context, after fsm.ChangeID) (*fsm.LinkWatch, error) {
	if err := n.enter(ctx, "WatchLinks", after); err != nil {
		return nil, err
	}
	return n.changes().Watch(after)
}

func (n *Node) changes() *fsm.ChangeLog {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.log == nil {
		n.log = fsm.NewChangeLog()
	}
	return n.log
}

// Replace resets the history of WatchLinks, like a restore at index.
func (n *Node) Replace(index uint64) {
	n.changes().Cut(index)
	n.changes().Publish(index)
}
