package clients

import (
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// outage kills one leader and freezes the next one while the clients work.
type outage struct {
	workers sync.Map // of *atomic.Int64, which counts the successful calls of a worker
	over    chan struct{}
}

func (o *outage) run(t *testing.T, c *proc.Cluster) {
	o.awaitProgress(t)
	first := c.Leader()
	first.Kill()
	o.awaitProgress(t)
	first.Start()
	first.WaitReady(patience)

	second := c.Leader()
	second.Signal(syscall.SIGSTOP)
	defer second.Signal(syscall.SIGCONT)
	o.awaitProgress(t)
}

// awaitProgress waits until each worker has begun and completed a call.
func (o *outage) awaitProgress(t *testing.T) {
	before := map[*atomic.Int64]int64{}
	for worker := range o.workers.Range {
		before[worker.(*atomic.Int64)] = worker.(*atomic.Int64).Load()
	}
	for worker, calls := range before {
		check.Until(t, patience, func() (bool, string) {
			return worker.Load() >= calls+2 || t.Failed(), "a client makes no progress"
		})
	}
}

// endure takes keys, creates links and redeems codes during the outage, which begins when all clients have arrived.
func (s subject) endure(t *testing.T, o *outage, arrive func(), all *sync.WaitGroup) {
	var workers sync.WaitGroup
	for op, links := range map[string]int{"pool": 0, "create": 1, "batch": 3, "redeem": 0} {
		successes := new(atomic.Int64)
		o.workers.Store(successes, nil)
		workers.Go(func() {
			all.Wait()
			t.Run(op, func(t *testing.T) {
				if op == "redeem" {
					s.sell(t, o, successes)
				} else {
					s.work(t, o, op, links, successes)
				}
			})
			o.workers.Delete(successes)
			successes.Add(1 << 32) // nobody waits for a worker that has ended
		})
	}
	arrive()
	workers.Wait()
}

func (s subject) work(t *testing.T, o *outage, op string, links int, successes *atomic.Int64) {
	tag := s.name + "-outage-" + op
	var orders []order
	var results []result
	for over := false; !over && !t.Failed(); {
		next := order{Op: op, Count: 10, Links: newLinks(tag, links*len(orders), links)}
		r := s.do(t, next)
		if r.Outcome == ok {
			successes.Add(1)
		}
		orders, results = append(orders, next), append(results, r)
		select {
		case <-o.over:
			over = true
		case <-time.After(100 * time.Millisecond):
		}
	}
	if links == 0 {
		return
	}
	for i := range orders {
		results[i] = s.settle(t, orders[i], results[i])
	}
	stored := s.stored(t, tag)
	for i := range orders {
		compare(t, orders[i], results[i], stored)
		for _, line := range results[i].Lines {
			if line.Outcome == ok {
				s.received(t, line.Key)
			}
		}
	}
}
