package swarm

import (
	"time"

	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// cause causes a fault. It returns what mends it, or nil if nothing is left to mend.
func (w *world) cause(kind string, m *machine) (undo func()) {
	switch kind {
	case "crash":
		return w.crash(keepUnsynced, m)
	case "power":
		return w.cutPower(m)
	case "stop":
		return w.stop(m)
	case "pause":
		return w.pause(m)
	case "empty":
		return w.empty(m)
	case "side":
		return w.changeSides(m)
	case "link":
		return w.cutLink(m)
	case "reset":
		w.net.KillConns(m.name)
		return nil
	case "stall":
		w.stalls.hit(m.name)
		return nil
	case string(full), string(sick), string(dying), string(slow):
		return w.addDefect(m, defect(kind))
	}
	panic("unknown fault " + kind)
}

// crash kills processes, and keeps their machines down.
func (w *world) crash(unsynced int, machines ...*machine) (undo func()) {
	for _, m := range machines {
		m.downs++
		w.kill(m, unsynced)
	}
	return func() {
		for _, m := range machines {
			w.boot(m)
		}
	}
}

// boot undoes one fault that keeps a machine down. Some machines boot more slowly than others.
func (w *world) boot(m *machine) {
	w.after(spread(w.random, time.Millisecond, 2*w.plan.heartbeat), func() {
		m.downs--
		w.start(m)
	})
}

// cutPower crashes a machine, and the others in its rack.
func (w *world) cutPower(m *machine) (undo func()) {
	rack := filter(w.machines, func(other *machine) bool { return other == m || w.random.IntN(2) == 0 })
	for _, other := range rack {
		w.note("  %s loses power", other.name)
	}
	return w.crash(pick(w.random, 0, 50), rack...)
}

// stop stops a process gracefully, and keeps its machine down.
func (w *world) stop(m *machine) (undo func()) {
	p := m.openProcess()
	if p == nil {
		return nil
	}

	m.downs++
	w.tasks.Go(func() {
		err := p.node.Close()
		w.post(func() {
			if m.process == p {
				w.note("%s has stopped, with the error %v", m.name, err)
				w.kill(m, keepUnsynced)
				w.start(m)
			}
		})
	})
	return func() { w.boot(m) }
}

// empty crashes a founder, which comes back with an empty disk and its usual settings. Only one disk is ever lost.
func (w *world) empty(m *machine) (undo func()) {
	undo = w.crash(keepUnsynced, m)
	if w.emptied == nil && m.isFounder {
		w.note("  %s loses its disk", m.name)
		w.emptied = m
		m.disk = disk.New(w.random, w.archive)
	}
	return undo
}

// changeSides moves a machine to the other side of the partition.
func (w *world) changeSides(m *machine) (undo func()) {
	change := func() {
		m.isAside = !m.isAside
		w.rewire()
	}
	change()
	return change
}

// cutLink cuts one direction between a machine and another one.
func (w *world) cutLink(m *machine) (undo func()) {
	from, to := m, w.victim(w.leader(), nil)
	if w.random.IntN(2) == 0 {
		from, to = to, from
	}

	w.note("  from %s to %s", from.name, to.name)
	from.cuts[to]++
	w.rewire()
	return func() {
		from.cuts[to]--
		w.rewire()
	}
}

// rewire applies the partition and the cuts to the network.
func (w *world) rewire() {
	for _, from := range w.machines {
		for _, to := range w.machines {
			if from.isAside != to.isAside || from.cuts[to] > 0 {
				w.net.Cut(from.name, to.name)
			} else {
				w.net.Heal(from.name, to.name)
			}
		}
	}
}

// defect is a fault of a disk. It outlives the process.
type defect string

const (
	full  defect = "full"
	sick  defect = "sick"  // each write of entries fails, while terms and votes are stored
	dying defect = "dying" // any write of the log may fail
	slow  defect = "slow"
)

func (w *world) addDefect(m *machine, d defect) (undo func()) {
	m.defects[d]++
	w.spoilDisk(m)
	return func() {
		m.defects[d]--
		w.spoilDisk(m)
	}
}

// spoilDisk applies a machine's defects to the disk of its process.
func (w *world) spoilDisk(m *machine) {
	m.disk.Heal()
	if m.defects[full] > 0 {
		m.disk.Leave(disk.Little)
	}
	if m.defects[dying] > 0 {
		m.disk.Faults.FailLog(0.2)
	}
	if m.defects[slow] > 0 {
		m.disk.Faults.SlowSyncs(w.plan.heartbeat / 5)
	}

	isSick := m.defects[sick] > 0
	m.disk.Faults.OnLogWrite(func(kind disk.WriteKind, fate *disk.Fate) bool {
		fails := isSick && (kind == disk.EntryWrite || kind == disk.MembersWrite)
		if fails {
			fate.WriteErr = disk.ErrInjected
		}
		return fails
	})
}
