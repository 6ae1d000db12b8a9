package swarm

import (
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// harm is a fault that has not been mended yet.
type harm struct {
	what string
	undo func()
}

// eventFaultShare is the share of faults among the steps that follow events.
const eventFaultShare = 0.85

// step hits a machine with one of the plan's faults, or else gives an admin one of its tasks.
func (w *world) step(faultShare float64, m *machine) {
	if w.isViolated() {
		return
	}

	if w.random.Float64() < faultShare {
		w.inflict(pick(w.random, w.plan.faults...), m)
	} else {
		w.assign(pick(w.random, w.plan.tasks...), m)
	}
}

// inflict causes a fault, and decides when it is mended.
func (w *world) inflict(kind string, m *machine) {
	w.note("%s %s", strings.ToUpper(kind), m.name)
	w.count("faults")
	if m == w.leader() {
		w.writeBurst(m.process)
	}

	undo := w.cause(kind, m)
	if undo == nil {
		return
	}

	h := &harm{what: kind + " " + m.name, undo: undo}
	w.harms = append(w.harms, h)
	if w.random.Float64() >= w.plan.lasting {
		w.after(spread(w.random, w.plan.heartbeat/20, 5*w.plan.heartbeat), func() { w.mend(h) })
	}
}

// follow may let a step follow an event, at once or within two round trips. It mostly hits the same machine.
func (w *world) follow(event raftcheck.Event, m *machine) {
	w.count(string(event))
	if event == raftcheck.Leads {
		w.readAtDeposed()
	}

	if !w.isHostile || w.triggered >= w.plan.steps || w.random.Float64() >= w.plan.triggers[event] {
		return
	}

	w.triggered++
	delay := pick(w.random, 0, time.Duration(w.random.Int64N(int64(4*w.plan.latency))))
	w.after(delay, func() {
		if w.isHostile {
			w.step(eventFaultShare, w.victim(m, m, m, w.leader(), nil))
		}
	})
}

// victim picks one of the machines. nil stands for any member.
func (w *world) victim(among ...*machine) *machine {
	if m := pick(w.random, among...); m != nil {
		return m
	}
	return pick(w.random, w.members()...)
}

// mendIfStuck mends one fault whenever nothing was committed for long. So a fault lasts while the others can go on
// without its victim.
func (w *world) mendIfStuck(before uint64) {
	committed := w.judge.Committed()
	if committed == before && len(w.harms) > 0 {
		latest := w.harms[len(w.harms)-1]
		w.mend(pick(w.random, latest, pick(w.random, w.harms...)))
	}
	w.after(w.plan.patience, func() { w.mendIfStuck(committed) })
}

func (w *world) mend(h *harm) {
	if i := slices.Index(w.harms, h); i >= 0 {
		w.harms = slices.Delete(w.harms, i, i+1)
		w.note("mended: %s", h.what)
		h.undo()
	}
}

func (w *world) mendAll() {
	for len(w.harms) > 0 {
		w.mend(w.harms[0])
	}

	// A machine that has joined may have begun on the other side.
	for _, m := range w.machines {
		m.isAside = false
	}
	w.rewire()
}
