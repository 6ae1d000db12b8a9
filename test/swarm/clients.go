package swarm

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

var errKilled = errors.New("the process was killed before it answered")

// request calls a process, and then passes the result to done on the world's goroutine. A killed process goes on
// for a moment, on a disk that is discarded, so its answers do not count.
func (w *world) request(p *process, call func(context.Context) error, done func(error)) {
	w.tasks.Go(func() {
		p.pauser.wait()
		ctx, cancel := context.WithTimeout(w.ctx, 3*w.plan.heartbeat)
		defer cancel()

		err := call(ctx)
		select {
		case <-p.killed:
			err = errKilled
		default:
		}
		w.post(func() { done(err) })
	})
}

// contact returns the process that a client asks, which is mostly the leader. It is nil if all are down.
func (w *world) contact() *process {
	if leader := w.leader(); leader != nil && w.random.IntN(4) > 0 {
		return leader.process
	}

	up := w.up()
	if len(up) == 0 {
		return nil
	}
	return pick(w.random, up...).process
}

// keepWriting writes now and then, while faults may happen.
func (w *world) keepWriting() {
	if w.isHostile {
		w.write(w.contact())
		w.after(spread(w.random, w.plan.writeGap/2, 2*w.plan.writeGap), w.keepWriting)
	}
}

// writeBurst sends many writes to a leader, which a fault may leave with a long tail that is never committed.
func (w *world) writeBurst(p *process) {
	for i := range w.random.IntN(w.plan.burst + 1) {
		w.after(time.Duration(i)*w.plan.heartbeat/100, func() { w.write(p) })
	}
}

// write takes a key or creates an alias. p may be nil.
func (w *world) write(p *process) {
	if p == nil {
		return
	}

	if w.random.IntN(3) == 0 {
		w.request(p, func(ctx context.Context) error { return takeKey(ctx, p) }, func(err error) {
			if err == nil {
				w.count("writes")
			}
		})
		return
	}

	// The aliases are so few that both sides of a split brain would create the same ones.
	alias := fmt.Sprint("alias-", w.random.IntN(10+w.counted("writes")*2))
	w.request(p, func(ctx context.Context) error { return createAlias(ctx, p, alias) }, func(err error) {
		if err == nil {
			w.count("writes")
			w.latestAlias = alias
			w.readEverywhere()
		}
	})
}

func createAlias(ctx context.Context, p *process, alias string) error {
	err := harness.Create(ctx, p.node, harness.AliasTo(alias, "http://example.com/"), nil).Err
	if err == nil {
		p.watched.Acknowledged(alias)
	}
	return err
}

func takeKey(ctx context.Context, p *process) error {
	keys, err := p.node.TakeKeys(ctx, cluster.TakeRequest{Count: 1})
	if err == nil {
		p.watched.Acknowledged(string(keys.Bytes))
	}
	return err
}
