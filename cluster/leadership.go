package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
)

// leadership is the state that a node has only while it leads.
type leadership struct {
	// ready is the term in which this node serves as the leader: it has applied everything that was
	// committed in earlier terms. 0 if it does not serve.
	ready atomic.Uint64
	jump  atomic.Uint64 // see drawJump
	seal  atomic.Uint32 // see keys_seal.go

	mu      sync.Mutex
	buffers map[string]*keybuf.Buffer // by key space; kept for later terms, but closed
	open    *openBuffers              // nil if no buffer may be open
	paused  atomic.Bool               // during a transfer or a restore: no new keys, no new entries
	serving atomic.Int64              // calls that may hold keys from a buffer

	failedTransfers sync.Map // by raft.ServerID, the time at which a transfer to it last failed
}

// barrierTimeout limits one attempt at the barrier of a new leader.
const barrierTimeout = 5 * time.Second

// runLeadership starts and stops the work of the leader as raft reports changes of leadership. It
// never waits for this work, because raft blocks when nobody reads the channel.
func (n *Node) runLeadership(ctx context.Context) {
	leading, stop := false, func() {}
	defer func() { stop() }()
	for {
		select {
		case next := <-n.notify:
			stop()
			if leading = next; leading {
				stop = n.startLeading(ctx)
			} else {
				n.stepDowns.record()
				stop = n.startGivingBack(ctx)
			}
		case term := <-n.renew:
			if leading && n.lead.ready.Load() == term {
				stop()
				stop = n.startLeading(ctx)
			}
		case <-ctx.Done():
			return
		}
	}
}

// restartLeading makes a leader stop and restart its work in the same term, as after an election. In
// another term it does nothing.
func (n *Node) restartLeading(term uint64) {
	select {
	case n.renew <- term:
	case <-n.ctx.Done():
	}
}

// startLeading starts a term of leadership. stop ends it, and closes the buffers before anything
// else.
func (n *Node) startLeading(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { n.runTerm(ctx, &tasks) })
	tasks.Go(func() { n.heartbeatOlderNodes(ctx) })
	end := func() {
		if term := n.lead.ready.Load(); term != 0 {
			n.setAgeAtStepDown(term)
		}
		n.lead.ready.Store(0)
		n.closeBuffers()
	}
	return func() {
		end()
		cancel()
		end() // from now on, no buffer is opened
		tasks.Wait()
		end() // runTerm may have become ready in the meantime
	}
}

// runTerm serves once a barrier in the node's own term has been applied. From then on, the state
// contains everything that was ever acknowledged.
func (n *Node) runTerm(ctx context.Context, tasks *sync.WaitGroup) {
	start := time.Now()
	term := n.raft.CurrentTerm()
	for {
		err := n.barrier(barrierTimeout)
		if err == nil {
			break
		}
		if errors.Is(err, raft.ErrLeadershipTransferInProgress) && time.Since(start) > transferStuck {
			n.dir.Fail(errTransferStuck)
			return
		}
		await.Sleep(ctx, fillRetry)
		if n.raft.State() != raft.Leader || ctx.Err() != nil {
			return
		}
		n.log.Warn("the new leader cannot serve yet", "term", term, "reason", err)
	}
	if n.raft.CurrentTerm() != term || n.raft.State() != raft.Leader {
		return // another notification follows
	}
	if !n.life.MayLead(ctx) {
		return
	}
	n.verifyClock(ctx)
	n.lead.jump.Store(n.drawJump(term, n.machine.ClusterID() == ""))
	if !n.awaitFormation(ctx, term) {
		return
	}
	n.lead.paused.Store(false)
	n.startSeal()
	n.openBuffers(&openBuffers{ctx, term, tasks, map[string]*keybuf.Buffer{}})
	n.prefill()
	n.lead.ready.Store(term)
	n.log.Info("leading", "term", term, "after", time.Since(start).Round(time.Millisecond))
	if n.cfg.RemoveDeadAfter > 0 {
		tasks.Go(func() { n.removeDead(ctx) })
	}
	tasks.Go(func() {
		n.raiseVersion(ctx)
		n.prefill()
	})
	tasks.Go(func() { n.keepTokenRule(ctx) })
	tasks.Go(func() { n.claimAliases(ctx) })
	tasks.Go(func() { n.buildIndexes(ctx) })
	tasks.Go(func() { n.sweepWebhooks(ctx) })
	tasks.Go(func() { n.offerTerm(ctx) })
	n.promoteNodes(ctx)
}

// barrier returns when this node has applied everything that is in its log now. timeout only
// limits the wait for space in raft's queue.
func (n *Node) barrier(timeout time.Duration) error {
	return n.futures.AwaitUntil(n.ctx, func() raft.Future { return n.raft.Barrier(timeout) })
}

// leading returns the term in which this node serves as the leader.
func (n *Node) leading() (term uint64, err error) {
	if term = n.lead.ready.Load(); term == 0 {
		return 0, ErrNotLeader
	}
	return term, nil
}
