package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// watcher has a link changed, and reads it meanwhile at one node after the other,
// without a pause: what one of them has shown, the next one must show too.
type watcher struct {
	w      *world
	random *rand.Rand
	number int
}

// watchReads bounds the reads of one change.
const watchReads = 60

func (r *watcher) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(r.random.IntN(int(time.Second)))):
			r.watch()
		}
	}
}

func (r *watcher) watch() {
	alive := r.w.alive()
	if len(alive) == 0 || r.w.lull.Load() {
		return
	}
	made, _ := r.ask(alive[r.random.IntN(len(alive))], oracle.Op{Kind: oracle.Create, URL: r.url()})
	if made.Outcome != oracle.OK {
		return
	}
	var changed atomic.Bool
	done := make(chan struct{})
	change, through := oracle.Op{Kind: oracle.Update, Key: made.GotKey, URL: r.url()}, alive[r.random.IntN(len(alive))]
	go func() {
		defer close(done)
		r.ask(through, change)
		changed.Store(true)
	}()
	for reads := 0; reads < watchReads && !changed.Load(); {
		for _, at := range r.random.Perm(len(alive)) {
			r.ask(alive[at], oracle.Op{Kind: oracle.Get, Key: made.GotKey, Level: oracle.LevelLinearizable})
			reads++
		}
		time.Sleep(time.Duration(r.random.IntN(int(time.Millisecond))))
	}
	<-done
}

func (r *watcher) ask(p *process, op oracle.Op) (oracle.Op, bool) {
	op.Client = r.w.plan.clients + 2
	if op.Kind != oracle.Get {
		op.Client++ // the change is somebody else's
	}
	return r.w.ask(p, op, "", patience)
}

func (r *watcher) url() string {
	r.number++
	return fmt.Sprintf("https://watched.example/%d", r.number)
}

// lastChanges of clients through a node are looked at once it has started again.
const lastChanges = 5

// welcome is what waits for a process that has just been started: clients who look at
// what they changed last through this node, and the bearers of revoked tokens.
func (w *world) welcome(p *process) {
	w.mu.Lock()
	changes := slices.Clone(p.member.changes)
	w.mu.Unlock()
	for _, own := range changes {
		w.ask(p, oracle.Op{Kind: oracle.Redirect, Key: own.GotKey, Client: own.Client}, "", 200*time.Millisecond)
	}
	for range 2 {
		w.intruder.intrude(p)
	}
	newcomer := w.plan.clients + 5
	made, _ := w.ask(p, oracle.Op{
		Kind:   oracle.Create,
		URL:    fmt.Sprintf("https://early.example/%d", w.history.Tick()),
		Client: newcomer,
	}, "", time.Second)
	if made.Outcome == oracle.OK {
		w.ask(p, oracle.Op{
			Kind:   oracle.Get,
			Key:    made.GotKey,
			Level:  oracle.LevelLinearizable,
			Client: newcomer,
		}, "", time.Second)
	}
}

// audit reads the links that clients have updated or deleted, from all nodes at once.
func (w *world) audit() {
	w.mu.Lock()
	keys := slices.Compact(slices.Sorted(slices.Values(w.edited)))
	w.mu.Unlock()
	var readers sync.WaitGroup
	for _, p := range w.alive() {
		for _, key := range keys {
			readers.Go(func() {
				w.ask(p, oracle.Op{Kind: oracle.Redirect, Key: key, Client: w.plan.clients + 6}, "", time.Second)
			})
		}
	}
	readers.Wait()
}

// readAt starts a linearizable read, and does not wait for it: the node may be stuck.
func (w *world) readAt(p *process, key string) {
	w.probes.Go(func() {
		w.ask(p, oracle.Op{
			Client: w.plan.clients + 6,
			Kind:   oracle.Get,
			Key:    key,
			Level:  oracle.LevelLinearizable,
		}, "", time.Second)
	})
}

// lastWords has a node acknowledge a link just before a fault hits it. All nodes are asked for the
// link a moment later.
func (n *nemesis) lastWords(p *process) {
	op := oracle.Op{
		Client: n.w.plan.clients + 1,
		Kind:   oracle.Create,
		URL:    fmt.Sprint("https://last.example/", n.w.history.Tick()),
	}
	if op, _ = n.w.ask(p, op, "", 50*time.Millisecond); op.Outcome != oracle.OK {
		return
	}
	n.w.probes.Go(func() {
		time.Sleep(time.Microsecond)
		for _, p := range n.w.alive() {
			n.w.readAt(p, op.GotKey)
		}
	})
}
