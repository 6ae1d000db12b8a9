package cluster

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// claimTick is how often the leader checks for new key spaces.
const claimTick = time.Second

// claimAliases marks existing aliases as used in each new key space that contains them. It runs in the
// background, so that the first request for that key space does not have to wait for it.
func (n *Node) claimAliases(ctx context.Context) {
	for done := uint64(0); ctx.Err() == nil; await.Sleep(ctx, claimTick) {
		if revision := n.machine.Revision(); revision != done && n.claimAll(ctx) {
			done = revision
		}
	}
}

// claimAll reports false if some aliases are left to claim.
func (n *Node) claimAll(ctx context.Context) bool {
	rows, err := n.machine.Keyspaces()
	if err != nil {
		return false
	}
	for _, row := range rows {
		for {
			last, err := n.machine.Keyspace(row.Name)
			if err != nil || last.ClaimFrom == "" { // a restore has removed the key space, or it is done
				break
			}
			start := time.Now()
			claim := &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: row.Name}}} // generates no keys, only claims
			if _, err := n.proposer.Apply(ctx, claim); err != nil || n.lead.Paused() {
				return false
			}
			await.Sleep(ctx, time.Since(start)) // leave half of the time to other writes
		}
	}
	return true
}
