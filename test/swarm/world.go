package swarm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/disk"
	"github.com/kgs-cluster/kgs/test/support/memnet"
	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// world is one history. It belongs to the goroutine that calls live, and others post functions to that.
type world struct {
	*record
	plan    plan
	random  *rand.Rand
	net     *memnet.Net
	archive *disk.Archive
	judge   *raftcheck.Judge
	stalls  *stalls

	ctx   context.Context // ends with the history
	todo  chan func()
	tasks sync.WaitGroup

	machines  []*machine
	vacated   []string // addresses, the latest last
	harms     []*harm  // that are not mended yet, the latest last
	isHostile bool     // faults may happen
	triggered int      // steps that have followed events

	hasMoved   bool // a member has got another address
	hasChanged bool // an admin has tried to add or remove a member
	emptied    *machine
}

// progressWithin is far more than a healthy cluster needs, also after raft has backed off for long.
const progressWithin = time.Minute

// newWorld returns a world without machines. Call it in a synctest bubble.
func newWorld(p plan, ignored []raftcheck.Check) *world {
	w := &world{
		record:  newRecord(ignored),
		plan:    p,
		random:  rand.New(rand.NewPCG(p.seed, 1)),
		net:     memnet.New(),
		archive: disk.NewArchive(),
		todo:    make(chan func()),
	}
	w.judge = raftcheck.New(w.report)
	w.stalls = newStalls(p, w.record)
	return w
}

// live runs the history.
func (w *world) live() {
	ctx, cancel := context.WithCancel(context.Background())
	w.ctx = ctx
	defer w.close()
	defer cancel()

	w.found()
	if !w.plan.isEarly && !w.awaitFormation() {
		return
	}

	w.strike()
	w.mendAll()
	if !w.isViolated() && w.mustProgress() {
		w.demandWrite()
	}
}

// found starts the founders.
func (w *world) found() {
	for range w.plan.founders {
		w.addMachine(w.newID(), w.freeAddress()).isFounder = true
	}
	for _, m := range w.machines {
		w.start(m)
	}
}

// awaitFormation reports whether the cluster has formed.
func (w *world) awaitFormation() bool {
	if !w.runUntil(progressWithin, w.isFormed) {
		w.violate(progress, "the cluster does not form")
		return false
	}

	if w.plan.hasSnapshots {
		for _, m := range w.up() {
			w.takeSnapshot(m)
		}
	}
	w.run(w.plan.calm)
	return true
}

// isFormed reports whether each node knows all the others.
func (w *world) isFormed() bool {
	knowsAll := func(m *machine) bool {
		rows, err := m.process.node.Machine().Nodes()
		return err == nil && len(rows) == len(w.machines)
	}
	return len(filter(w.up(), knowsAll)) == len(w.machines)
}

// strike runs the steps, and waits for the late messages.
func (w *world) strike() {
	w.isHostile = true
	w.stalls.begin()
	w.keepWriting()
	w.mendIfStuck(0)

	for range w.plan.steps {
		w.run(time.Duration(w.random.ExpFloat64() * float64(w.plan.gap)))
		w.step(w.plan.faultShare, w.victim(w.leader(), nil, nil))
	}

	w.run(3 * w.plan.heartbeat)
	w.isHostile = false
	w.run(w.stalls.end())
}

// mustProgress reports whether the cluster can do without an admin. A lost disk may have been needed for a
// majority. And if it is that of the first founder, the others may be waiting for the cluster that it has begun.
func (w *world) mustProgress() bool {
	return w.emptied == nil || !w.hasChanged && w.plan.founders > 2 && w.emptied != w.machines[0]
}

// demandWrite checks that the mended cluster accepts a write.
func (w *world) demandWrite() {
	if w.awaitWrite() {
		return
	}

	// If most members have moved, they find each other only through their settings.
	if w.hasMoved {
		w.count("restarts with new addresses")
		for _, m := range w.machines {
			w.kill(m, keepUnsynced)
		}
		if w.awaitWrite() {
			return
		}
	}
	w.violate(progress, "all faults are mended, and no write succeeds within %s", progressWithin)
}

func (w *world) awaitWrite() bool {
	for _, m := range w.machines {
		m.exits = 0
		w.start(m)
	}

	// A key would prove less, because the leader has some in its buffer.
	hasWritten := false
	return w.runUntil(progressWithin, func() bool {
		if p := w.contact(); p != nil && !hasWritten {
			alias := fmt.Sprint("last-", w.random.Uint32())
			create := func(ctx context.Context) error { return createAlias(ctx, p, alias) }
			w.request(p, create, func(err error) { hasWritten = hasWritten || err == nil })
		}
		return hasWritten
	})
}

// close stops all processes, and waits for all goroutines.
func (w *world) close() {
	for _, m := range w.machines {
		w.kill(m, keepUnsynced)
	}
	w.tasks.Wait()

	// If a founder has lost its disk, it may have begun another cluster, whose entries differ.
	if texts := w.archive.Disagreements(); len(texts) > 0 && w.judge.Clusters() == 1 {
		w.violate(equalLogs, "%s", texts[0])
	}
}

// after has the world's goroutine call f after some time, unless the history is over. It does not block.
func (w *world) after(d time.Duration, f func()) {
	time.AfterFunc(d, func() {
		select {
		case w.todo <- f:
		case <-w.ctx.Done():
		}
	})
}

// post is after without a delay.
func (w *world) post(f func()) { w.after(0, f) }

// run lets time pass.
func (w *world) run(d time.Duration) {
	end := time.NewTimer(d)
	defer end.Stop()

	for !w.isViolated() {
		select {
		case f := <-w.todo:
			f()
		case <-end.C:
			return
		}
	}
}

// runUntil reports whether done has become true within d.
func (w *world) runUntil(d time.Duration, done func() bool) bool {
	for end := time.Now().Add(d); time.Now().Before(end) && !w.isViolated(); w.run(w.plan.heartbeat / 2) {
		if done() {
			return true
		}
	}
	return false
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
