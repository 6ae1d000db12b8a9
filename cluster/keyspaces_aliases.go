package cluster

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// claimTick is how often the leader looks whether key spaces are new.
const claimTick = time.Second

// claimAliases has new key spaces claim the older aliases that are their keys, so that
// nobody who asks for keys or an alias of them waits until that is done.
func (n *Node) claimAliases(ctx context.Context) {
	for done := uint64(0); ctx.Err() == nil; pause(ctx, claimTick) {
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
			if err != nil || last.ClaimFrom == "" { // it has gone, or is done
				break
			}
			start := time.Now()
			claim := &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: row.Name}}} // of no keys
			if _, err := n.proposeOne(ctx, claim); err != nil || n.lead.paused.Load() {
				return false
			}
			pause(ctx, time.Since(start)) // half of the time is for others
		}
	}
	return true
}
