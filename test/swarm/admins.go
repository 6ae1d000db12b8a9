package swarm

import "context"

// The limits of a cluster's growth.
const (
	maxMembers  = 5
	maxMachines = 10
)

// perform has an admin begin a task.
func (w *world) perform(kind string, m *machine) {
	switch kind {
	case "snapshot":
		w.takeSnapshots(m)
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
	if len(w.members()) > 3 || w.random.IntN(4) == 0 {
		w.remove(m, func() {})
	}
}

// replace removes a member, shuts it down, and has a new disk join under its id.
func (w *world) replace(m *machine) {
	w.remove(m, func() {
		w.kill(m, keepUnsynced)
		w.succeed(m)
	})
}

// supplant replaces a member that the admin takes for dead, because the leader cannot reach it. It keeps running,
// and keeps its other connections, while the successor gets its id and its name in DNS.
func (w *world) supplant(m *machine) {
	leader, p := w.leader(), m.process
	if leader == nil || leader == m || p == nil || m.isLeaving || m.isRemoved {
		return
	}

	// The fault lasts until its process ends, or all is mended.
	leader.cuts[m]++
	w.rewire()
	if w.random.IntN(4) > 0 {
		p.host.StopDialing()
	}
	w.harms = append(w.harms, &harm{what: "supplant " + m.name, undo: func() {
		leader.cuts[m]--
		w.rewire()
		if m.process == p && !m.isRemoved {
			w.kill(m, keepUnsynced)
			w.start(m)
		}
	}})

	w.remove(m, func() {
		if old := m.process; old != nil {
			old.host.LoseAddress()
			old.hasAddress = false
		}
		w.succeed(m)
	})
}

// succeed starts the successor of a removed machine.
func (w *world) succeed(m *machine) {
	if len(w.machines) < maxMachines {
		w.start(w.addMachine(m.id, m.addr))
	}
}

// remove asks for the removal of a member, and calls then if it is acknowledged.
func (w *world) remove(m *machine, then func()) {
	p := w.contact()
	if p == nil || m.isLeaving || m.isRemoved || !w.hasCluster() {
		return
	}

	force := w.random.IntN(8) == 0
	m.isLeaving = true
	w.hasChanged = true

	w.request(p, func(ctx context.Context) error { return p.node.Remove(ctx, m.id, force) }, func(err error) {
		m.isLeaving = false
		if err != nil {
			w.note("%s is not removed: %.100s", m.name, err)
			return
		}

		w.note("%s is removed", m.name)
		w.count("removals")
		m.isRemoved = true
		then()
	})
}
