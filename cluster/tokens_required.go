package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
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
	own := n.cfg.AdminToken != nil
	if own && n.machine.TokensRequired() {
		return
	}
	for warned := false; ctx.Err() == nil; await.Sleep(ctx, ruleTick) {
		on, off, complete := n.tokenSettings(ctx)
		mixed, required := len(on) > 0 && len(off) > 0, n.machine.TokensRequired()
		if mixed && !required && !warned {
			n.log.Warn("only some nodes require tokens, and anybody who reaches the others is an admin; restart those with --auth on", "nodes", strings.Join(off, ","))
			warned = true
		}
		// Only the leader changes the flag, and its own setting is fixed. So nothing is left to do once they agree.
		if own == required || complete && !mixed && n.setTokenRule(ctx, own) == nil {
			return
		}
	}
}

func (n *Node) setTokenRule(ctx context.Context, required bool) error {
	result, err := n.proposer.Apply(ctx, &pb.Command{Op: &pb.Command_RequireTokens{RequireTokens: &pb.RequireTokens{Required: required}}})
	switch {
	case err != nil:
	case required:
		n.cfg.AuditLogger.Info("the cluster now requires tokens, because all nodes are set to --auth on", "index", result.Index)
	default:
		n.cfg.AuditLogger.Warn("the cluster no longer requires tokens, because no node is set to --auth on", "index", result.Index)
	}
	return err
}

// tokenSettings returns the members that are set to require tokens, and those that are not. complete
// reports whether all have answered.
func (n *Node) tokenSettings(ctx context.Context) (on, off []string, complete bool) {
	members, err := n.peers.Poll(ctx, peers.All)
	for _, m := range members {
		switch {
		case m.Err != nil:
		case m.Status.RequiresTokens:
			on = append(on, m.Status.Node)
		default:
			off = append(off, m.Status.Node)
		}
	}
	return on, off, err == nil && len(on)+len(off) == len(members)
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
	if !change || n.progress.EverCaughtUp() {
		err := n.awaitTokens(ctx)
		return n.machine.TokensRequired(), err
	}
	if full, _ := n.dir.Disk.Fullness(); full != "" {
		return false, fmt.Errorf("%w on %s", ErrDiskFull, full)
	}
	err := n.reads.CatchUpAfterStart(ctx)
	return n.machine.TokensRequired(), err
}
