package transfer

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	stopPoll          = 10 * time.Millisecond
	stoppedTogether   = 100 * time.Millisecond
	leaderStopTimeout = 4 * time.Second
)

// AwaitLeaderStop delays the shutdown of a follower while the leader is stopping too, as when all nodes are stopped
// at once. A stopping leader writes a log entry that gives its unissued keys back, and needs a majority to commit
// that entry. So the follower briefly polls the leader's status. If the leader is stopping, the follower waits for
// up to leaderStopTimeout until the leader is gone.
func (m *Mover) AwaitLeaderStop() {
	ctx, cancel := context.WithTimeout(context.Background(), leaderStopTimeout)
	defer cancel()

	for began := time.Now(); ctx.Err() == nil; cancelable.Sleep(ctx, stopPoll) {
		leader, waited := m.cfg.Router.Current(), time.Since(began) > stoppedTogether
		switch leader.ID {
		case m.cfg.Node:
			return
		case "": // this node may not have heard of it yet
			if waited {
				return
			}
			continue
		}

		status, err := m.cfg.Peers.StatusAt(ctx, mux.At(leader.ID, leader.Addr))
		gone := err != nil && time.Since(began) > stoppedTogether // until then, a successor may turn up that stops, too
		if gone || waited && !status.GetStopping() {
			return
		}
	}
}
