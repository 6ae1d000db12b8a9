package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Config.AdminToken sets whether a node requires tokens. The replicated state has such a flag too, which
// makes every node require them. The leader sets the flag once all members require tokens, and clears it
// once none does. So a node that is added without the setting still requires tokens, and a rolling restart
// can change the setting.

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

// TokensRequired reports whether requests to this node need a token, because of its own setting or the
// cluster's. After a start, the node's state may predate the cluster's decision, so the node catches up
// first. For a read, awaitTokens limits this wait. Catching up once is enough: the cluster cannot start to
// require tokens while this member does not.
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
