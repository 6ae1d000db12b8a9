package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Each node is set to require tokens or not (Config.AdminToken). The cluster also remembers
// whether it requires them, and then every node does. It starts to once all members are set to,
// and stops once none is. So a node that was added without the setting does not let anybody in,
// and changing the setting of all nodes, one restart after the other, works as expected.

// ruleTick is how often the leader checks the other members' setting while its own differs
// from what the cluster remembers.
const ruleTick = 2 * time.Second

// keepTokenRule runs on the leader.
func (n *Node) keepTokenRule(ctx context.Context) {
	for n.machine.Version() < 3 && ctx.Err() == nil { // the members may not know the command
		_ = n.machine.WaitApplied(ctx, n.machine.Applied()+1)
	}
	tick := time.NewTicker(ruleTick)
	defer tick.Stop()
	for {
		own := n.cfg.AdminToken != nil
		if own != n.machine.TokensRequired() && n.allRequireTokens(ctx, own) {
			_, err := n.proposeOne(ctx, &pb.Command{Op: &pb.Command_RequireTokens{RequireTokens: &pb.RequireTokens{Required: own}}})
			if err == nil {
				n.log.Info("all nodes have the same setting: the cluster remembers whether it requires tokens", "required", own)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// allRequireTokens reports whether all other members are set to what is given. One that does
// not answer may be set to something else.
func (n *Node) allRequireTokens(ctx context.Context, required bool) bool {
	servers, err := n.servers()
	if err != nil {
		return false
	}
	for _, s := range servers {
		if string(s.ID) == n.cfg.NodeID {
			continue
		}
		status, err := n.statusOf(ctx, string(s.Address))
		if err != nil || status.Node != string(s.ID) || status.RequiresTokens != required {
			return false
		}
	}
	return true
}

func (n *Node) knownToRequireTokens() bool {
	return n.cfg.AdminToken != nil || n.machine.TokensRequired()
}

// TokensRequired reports whether requests need a token on this node: because it is set to
// require them, or because the cluster does. The state of a node that has just started may be
// older than the cluster's decision, so such a node catches up first, for reads as long as
// all local reads wait. Once is enough: the cluster does not decide to require tokens while a
// member, like this node, is not set to.
func (n *Node) TokensRequired(ctx context.Context, change bool) (bool, error) {
	if n.knownToRequireTokens() {
		return true, nil
	}
	if err := n.notJoined(); err != nil {
		return false, err
	}
	if !change || n.settling.once.Load() {
		err := n.awaitTokens(ctx)
		return n.machine.TokensRequired(), err
	}
	if full, _ := n.disk.Fullness(); full != "" {
		return false, fmt.Errorf("%w on %s", ErrDiskFull, full)
	}
	err := n.settleFor(ctx)
	return n.machine.TokensRequired(), err
}
