package swarm

import (
	"context"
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

	latestAlias string // the last one that was acknowledged
	ailment     string // see awaitHealth
}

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
	if !w.isViolated() {
		w.startAll()
		w.demandRecovery()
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

	if w.plan.hasPast && !w.age() {
		w.violate(progress, "the cluster does not grow: %s", w.ailment)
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

// pastEntries are more than one append of raft holds.
const pastEntries = 70

// age gives the cluster a long log, and then a third member. A node that joins later gets that log in several
// appends, so a fault can leave it with only the first member list. age reports whether all members are healthy.
func (w *world) age() bool {
	// A write may need no entry, or share one.
	for range 10 * pastEntries {
		if w.judge.Committed() >= pastEntries {
			break
		}
		w.write(w.contact())
		w.run(2*w.plan.latency + time.Millisecond)
	}

	for range 3 - w.plan.founders {
		w.join()
	}
	if !w.awaitHealth() {
		return false
	}

	// A follower is replaced far more quickly than a leader.
	w.transferTo(w.machines[2])
	w.run(w.plan.heartbeat)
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
	w.keepReading()
	w.mendIfStuck(0)

	for range w.plan.steps {
		w.run(time.Duration(w.random.ExpFloat64() * float64(w.plan.gap)))
		w.step(w.plan.faultShare, w.victim(w.leader(), nil, nil))
	}

	w.run(3 * w.plan.heartbeat)
	w.isHostile = false
	w.run(w.stalls.end())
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
