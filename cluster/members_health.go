package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
)

// A healthy voter has stored all committed entries within storeWithin. It is asked every storeTick.
const (
	storeWithin = time.Second
	storeTick   = 100 * time.Millisecond
)

// storesEntries returns an error if a write that needs the voter would have to wait for it. Only the
// leader can tell.
func (n *Node) storesEntries(ctx context.Context, s raft.Server) error {
	committed := n.raft.CommitIndex()
	for start := time.Now(); ; await.Sleep(ctx, storeTick) {
		m := n.peers.Ask(ctx, s)
		if err := m.Problem(); err != nil {
			return err
		}
		err := m.Unreplicated
		if err == nil && m.Status.LastLog < committed {
			err = fmt.Errorf("its log is at index %d of %d", m.Status.LastLog, committed)
		}
		if err == nil || ctx.Err() != nil || time.Since(start) >= storeWithin {
			return err
		}
	}
}
