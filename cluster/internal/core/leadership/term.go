package leadership

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
)

// Work is what a node does as the leader. Node.leaderWork in package cluster fills it in. The
// fields are in the order of their calls. Each context ends with the term.
type Work struct {
	// Elected runs from the election on, concurrently with the rest.
	Elected func(ctx context.Context)
	// Prepare is called once all earlier entries are applied (the barrier). If it reports
	// false, the node does not serve in this term.
	Prepare func(ctx context.Context, term uint64) bool
	// Open is called just before the node serves. It may start goroutines in tasks.
	Open func(ctx context.Context, term uint64, tasks *sync.WaitGroup)
	// Tasks run concurrently while the node serves.
	Tasks []func(ctx context.Context)
	// StepDown is called just before the node stops serving.
	StepDown func(term uint64)
	// Close undoes Open. It may be called without Open, and several times.
	Close func()
	// Deposed is called once all tasks have ended, if the node has lost leadership. It must not
	// block. Its context ends with the node, and stop is called at the next change of
	// leadership. It calls done when its work has ended.
	Deposed func(ctx context.Context, done func()) (stop func())
}

const (
	barrierTimeout = 5 * time.Second       // limits one attempt at the barrier of a new leader
	barrierRetry   = 50 * time.Millisecond // the pause between two attempts
)

// Run starts and stops the work as raft reports changes of leadership, until ctx ends. It never
// waits for the work to begin, because raft blocks when nobody reads its reports.
func (l *Leadership) Run(ctx context.Context, w Work) {
	leading, stop := false, func() {}
	defer func() { stop() }()

	for {
		select {
		case leading = <-l.notify:
			stop()
			if leading {
				stop = l.start(ctx, w)
			} else {
				l.losses.record()
				last := l.last.Load()
				stop = w.Deposed(ctx, func() { l.retired.Store(last) })
			}
		case term := <-l.restart:
			if leading && l.ServesIn(term) {
				stop()
				stop = l.start(ctx, w)
			}
		case <-ctx.Done():
			return
		}
	}
}

// start begins a term. stop ends it, and closes the buffers before anything else.
func (l *Leadership) start(ctx context.Context, w Work) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { l.serve(ctx, w, &tasks) })
	tasks.Go(func() { w.Elected(ctx) })
	end := func() {
		if term := l.servingTerm.Load(); term != 0 {
			w.StepDown(term)
		}
		l.servingTerm.Store(0)
		w.Close()
	}

	return func() {
		end()
		cancel()
		end() // from now on, no buffer is opened
		tasks.Wait()
		end() // serve may have become ready in the meantime
	}
}

// serve opens the node to requests once a barrier in the node's own term has been applied. From
// then on, the state contains everything that was ever acknowledged.
func (l *Leadership) serve(ctx context.Context, w Work, tasks *sync.WaitGroup) {
	start := time.Now()
	term := l.raft.CurrentTerm()
	if !l.passBarrier(ctx, term) || !w.Prepare(ctx, term) || l.HasResigned(term) {
		return
	}

	l.Unpause()
	l.last.Store(&servedTerm{term, ctx.Done()})
	w.Open(ctx, term, tasks)
	l.servingTerm.Store(term)
	l.log.Info("leading", "term", term, "after", time.Since(start).Round(time.Millisecond))
	for _, task := range w.Tasks {
		tasks.Go(func() { task(ctx) })
	}

	for ctx.Err() == nil {
		select {
		case l.termContexts <- ctx:
		case <-ctx.Done():
		}
	}
}

// passBarrier reports whether a barrier was applied, and raft still leads in the term. If raft
// has lost leadership, Run gets a notification.
func (l *Leadership) passBarrier(ctx context.Context, term uint64) bool {
	for start := time.Now(); l.resigned.Load() != term; {
		err := l.barrier(ctx, barrierTimeout)
		if err == nil {
			return l.IsElected(term)
		}
		if errors.Is(err, raft.ErrLeadershipTransferInProgress) && time.Since(start) > StuckAfter {
			l.fail(ErrStuck)
			return false
		}

		await.Sleep(ctx, barrierRetry)
		if l.raft.State() != raft.Leader || ctx.Err() != nil {
			return false
		}
		l.log.Warn("the new leader cannot serve yet", "term", term, "reason", err)
	}
	return false
}
