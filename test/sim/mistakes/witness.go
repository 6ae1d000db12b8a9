package mistakes

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// learnsWithin is how long two members need to learn each other's news, and to store it.
const learnsWithin = 2500 * time.Millisecond

// news is what one node must know about another one.
type news struct {
	applied uint64
	starts  int // the number of its latest process that has caught up
}

// sample is the news about a process at one time.
type sample struct {
	at time.Time
	news
}

// watch records what the nodes must know about each other, and judges stale nodes, until ctx ends.
func (w *world) watch(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(poll) {
		w.mu.Lock()
		var connected []*process
		for _, m := range w.machines {
			w.judgeStale(m)
			countBuffers(m)
			if node := m.node(); runsIntact(m) && isReady(node) {
				m.process.past = append(m.process.past, sample{time.Now(), news{node.Machine().Applied(), m.disk.starts}})
				connected = append(connected, m.process)
			}
		}
		w.acquaint(connected)
		w.mu.Unlock()
	}
}

// acquaint tells each process the news of the others that is old enough, if they have been
// connected ever since.
func (w *world) acquaint(connected []*process) {
	together := map[[2]*process]time.Time{}
	for _, p := range connected {
		for len(p.past) > 1 && time.Since(p.past[1].at) >= learnsWithin {
			p.past = p.past[1:]
		}
		for _, witness := range connected {
			pair := [2]*process{witness, p}
			since, ok := w.together[pair]
			if !ok {
				since = time.Now()
			}
			together[pair] = since
			if old := p.past[0]; witness != p && time.Since(old.at) >= learnsWithin && !old.at.Before(since) {
				witness.machine.disk.knows[p.machine.id()] = old.news
			}
		}
	}
	w.together = together
}

// witnesses returns the sound members that know more about the node of a stopped machine than its disk holds.
func (a *admin) witnesses(m *machine) []*machine {
	var last uint64 // stays 0 if the disk has no log that can be read
	if stopped, err := cluster.OpenStopped(m.disk.copy().mount(cluster.Config{})); err == nil {
		last = stopped.Survivor().LastIndex
		stopped.Close()
	}
	return a.those(a.members, func(other *machine) bool {
		known := other.disk.knows[m.id()]
		return other.standing == sound && (known.applied > last || known.starts > m.disk.starts)
	})
}

// startWitnessed starts machines that have lost their past. Usually it makes sure that each has
// a running witness. If one has none, it ends the run.
func (a *admin) startWitnessed(machines ...*machine) {
	seen := true
	for _, m := range machines {
		witnesses := a.witnesses(m)
		if len(witnesses) > 0 && len(a.those(witnesses, runsIntact)) == 0 && !a.oneIn(4) {
			a.start(a.pick(witnesses))
			time.Sleep(a.upTo(time.Second) + time.Millisecond)
		}
		seen = seen && len(a.those(witnesses, runsIntact)) > 0
	}
	if !seen {
		a.excuse(machines...)
	}
	a.start(machines...)
}

// excuse lets machines run whose mistake nobody can detect, and ends the run. Nothing may panic or hang.
func (a *admin) excuse(machines ...*machine) {
	a.note("nobody who runs knows better: nothing more is demanded")
	a.locked(func() { a.excused = true })
	a.count("a mistake that nobody can detect")
	a.start(machines...)
	time.Sleep(a.upTo(3 * time.Second))
	a.start(a.members...)
	time.Sleep(3 * time.Second)
	panic(over{})
}
