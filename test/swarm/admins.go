package swarm

import (
	"context"
	"strings"

	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The limits of a cluster's growth.
const (
	maxMembers  = 5
	maxMachines = 10
)

// assign has an admin begin a task.
func (w *world) assign(kind string, m *machine) {
	// In a cluster with a past, the oldest machine is the first to be replaced.
	if oldest := w.machines[0]; kind == "replace" && w.plan.hasPast && !oldest.mayBeRemoved {
		m = oldest
	}
	w.note("%s %s", strings.ToUpper(kind), m.name)

	switch kind {
	case "snapshot":
		w.takeSnapshots(m)
	case "compact":
		w.compact()
	case "transfer":
		w.transferTo(m)
	case "join":
		w.join()
	case "remove":
		w.shrink(m)
	case "replace":
		w.replace(m)
	case "supplant":
		w.supplant(m)
	default:
		panic("unknown task " + kind)
	}
}

// takeSnapshots has a machine and some others take a snapshot.
func (w *world) takeSnapshots(m *machine) {
	for _, other := range w.up() {
		if other == m || w.random.IntN(2) == 0 {
			w.takeSnapshot(other)
		}
	}
}

func (w *world) takeSnapshot(m *machine) {
	node := m.process.node
	w.tasks.Go(func() { _ = node.Snapshot() }) // there may be nothing new
}

func (w *world) compact() {
	if p := w.contact(); p != nil {
		w.request(p, func(ctx context.Context) error { return harness.StartCompaction(ctx, p.node) }, func(error) {})
	}
}

func (w *world) transferTo(m *machine) {
	if p := w.contact(); p != nil {
		w.request(p, func(ctx context.Context) error { return p.node.Transfer(ctx, m.id) }, func(error) {})
	}
}

func (w *world) join() {
	if len(w.members()) >= maxMembers || len(w.machines) >= maxMachines || !w.hasCluster() {
		return
	}

	m := w.addMachine(w.newID(), w.freeAddress())
	m.isNonVoter = w.random.IntN(8) == 0
	w.hasChanged = true
	w.start(m)
}

// hasCluster reports whether there is a cluster whose members an admin could change.
func (w *world) hasCluster() bool { return w.judge.Committed() > 1 }

// shrink removes a member, which runs until it notices. Little can go wrong in a tiny cluster, so those are rare.
func (w *world) shrink(m *machine) {
	if w.mayRemove(m) && (len(w.members()) > 3 || w.random.IntN(4) == 0) {
		w.remove(m, w.contact(), func(bool) {})
	}
}

// replace removes a member, shuts it down, and has a new disk join under its id.
func (w *world) replace(m *machine) {
	if !w.mayRemove(m) {
		return
	}

	w.remove(m, w.contact(), func(isRemoved bool) {
		if isRemoved {
			w.kill(m, keepUnsynced)
			w.succeed(m)
		}
	})
}

// supplant replaces a member that the admin takes for dead, because it has lost the leader and its name in DNS. It
// keeps running, and keeps its other connections, while the successor gets its id and that name.
func (w *world) supplant(m *machine) {
	leader := w.leader()
	if m == leader {
		m = w.victim(nil)
	}

	p := m.process
	if leader == nil || leader == m || p == nil || !w.mayRemove(m) {
		return
	}

	w.note("  %s is stranded", m.name)
	w.net.KillConnsBetween(leader.name, m.name)
	p.host.LoseAddress()
	p.hasAddress = false
	if w.random.IntN(8) > 0 {
		p.host.StopDialing()
	}

	w.remove(m, leader.process, func(isRemoved bool) {
		if isRemoved {
			w.succeed(m)
			return
		}

		// The admin gives up, and restarts it.
		w.kill(m, keepUnsynced)
		w.start(m)
	})
}

// succeed starts the successor of a removed machine.
func (w *world) succeed(m *machine) {
	if len(w.machines) >= maxMachines {
		return
	}
	w.start(w.addMachine(m.id, m.addr))

	// An admin who replaces one machine after the other moves the leadership in between.
	if w.random.IntN(2) == 0 {
		w.after(spread(w.random, w.plan.heartbeat/2, 4*w.plan.heartbeat), func() {
			if w.isHostile {
				w.assign("transfer", w.victim(nil))
			}
		})
	}
}

// mayRemove reports whether an admin would remove the machine now. Its disk must have joined: otherwise the cluster
// could acknowledge the removal of its predecessor, and admit it afterwards.
func (w *world) mayRemove(m *machine) bool {
	_, end := m.disk.End()
	hasJoined := end > 0 || m == w.emptied
	return hasJoined && !m.isLeaving && !m.isRemoved && w.hasCluster() && len(w.up()) > 0
}

// remove asks a process for the removal of a member, and tells done whether that is acknowledged.
func (w *world) remove(m *machine, p *process, done func(isRemoved bool)) {
	force := w.random.IntN(8) == 0
	m.isLeaving = true
	m.mayBeRemoved = true
	w.hasChanged = true

	w.request(p, func(ctx context.Context) error { return p.node.Remove(ctx, m.id, force) }, func(err error) {
		if err != nil {
			w.note("%s is not removed: %.100s", m.name, err)
		} else {
			w.note("%s is removed", m.name)
			w.count("removals")
		}

		m.isLeaving = false
		m.isRemoved = err == nil
		done(m.isRemoved)
	})
}
