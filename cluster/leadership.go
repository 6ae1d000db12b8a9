package cluster

import (
	"context"
	"sync"

	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/leadership"
)

// leaderWork returns what this node does as the leader.
func (n *Node) leaderWork() leadership.Work {
	w := leadership.Work{
		Elected: n.heartbeatOlderNodes,
		Prepare: n.prepareTerm,
		Open: func(ctx context.Context, term uint64, tasks *sync.WaitGroup) {
			n.startSeal()
			n.openBuffers(&openBuffers{ctx, term, tasks, map[string]*keybuf.Buffer{}})
			n.prefill()
		},
		Tasks: []func(context.Context){
			func(ctx context.Context) {
				n.raiseVersion(ctx)
				n.prefill()
			},
			n.keepTokenRule,
			n.claimAliases,
			n.buildIndexes,
			n.sweepWebhooks,
			n.promoteNodes,
		},
		StepDown: n.setAgeAtStepDown,
		Close:    n.closeBuffers,
		Deposed:  n.startGivingBack,
	}
	if n.cfg.RemoveDeadAfter > 0 {
		w.Tasks = append(w.Tasks, n.removeDead)
	}
	return w
}

// prepareTerm reports whether a leader that has passed its barrier can serve.
func (n *Node) prepareTerm(ctx context.Context, term uint64) bool {
	if !n.life.MayLead(ctx) {
		return false
	}
	n.verifyClock(ctx)
	n.keys.jump.Store(n.drawJump(term, n.machine.ClusterID() == ""))
	return n.awaitFormation(ctx, term)
}

// AwaitLeading waits until this node leads and has applied all entries of earlier terms. It returns a context that
// ends with the leadership, or earlier if the leader restarts its work.
func (n *Node) AwaitLeading(ctx context.Context) (context.Context, error) { return n.lead.Await(ctx) }
