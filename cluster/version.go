package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// versionTick is how often the leader asks which commands the members know, as
// long as it knows newer ones than the cluster uses.
const versionTick = time.Second

// raiseVersion enables newer commands once all members support them, that is, at the end of a rolling
// upgrade. It waits for unreachable members, which may return with their old version.
func (n *Node) raiseVersion(ctx context.Context) {
	tick := time.NewTicker(versionTick)
	defer tick.Stop()
	for n.machine.Version() < n.cfg.commands {
		if n.raiseVersionOnce(ctx) {
			continue
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// raiseVersionOnce enables the commands that all members know now, and reports whether any of them are new.
func (n *Node) raiseVersionOnce(ctx context.Context) bool {
	common := n.commonVersion(ctx)
	if common <= n.machine.Version() {
		return false
	}
	_, err := n.proposer.Apply(ctx, &pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: common}}})
	if err == nil {
		n.log.Info("all nodes are upgraded: commands of a new version are used", "version", common)
	}
	return err == nil
}

// olderBeat is how often nodes of version 2, whose timeout is 300 ms, hear from a leader.
const olderBeat = 50 * time.Millisecond

// heartbeatOlderNodes sends extra heartbeats while the cluster may have nodes of version 2, so that their
// shorter timeout causes no election during an upgrade.
func (n *Node) heartbeatOlderNodes(ctx context.Context) {
	for n.machine.Version() < 3 && ctx.Err() == nil {
		_ = n.futures.AwaitUntil(ctx, n.raft.VerifyLeader) // sends one to each
		await.Sleep(ctx, olderBeat)
	}
}

// commonVersion is the newest version of the command set that all members know; 0
// if one does not answer.
func (n *Node) commonVersion(ctx context.Context) uint32 {
	members, err := n.peers.Poll(ctx, peers.All)
	if err != nil {
		return 0
	}
	common := n.cfg.commands
	for _, m := range members {
		if m.Err != nil {
			return 0
		}
		common = min(common, peers.Commands(m.Status))
	}
	return common
}

// admitJoiner refuses a node that does not know the commands in use.
func (n *Node) admitJoiner(r *clusterpb.JoinRequest) error {
	if knows, used := peers.Commands(r), n.machine.Version(); knows < used {
		return fmt.Errorf("%w: the cluster uses commands of version %d, %s knows version %d; upgrade %s first", ErrUpgrade, used, r.Id, knows, r.Id)
	}
	return nil
}
