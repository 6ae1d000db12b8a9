package swarm

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// progressWithin is far more than a healthy cluster needs, also after raft has backed off for long.
const progressWithin = time.Minute

// demandRecovery checks that the cluster is as good as new once all faults are mended.
func (w *world) demandRecovery() {
	if !w.mustProgress() {
		return
	}
	if !w.eventually(w.awaitWrite) {
		w.violate(progress, "all faults are mended, and no write succeeds within %s", progressWithin)
		return
	}

	// A founder that has lost its disk waits for an admin.
	if w.emptied != nil {
		return
	}

	// A removal that is under way may still start a successor.
	w.runUntil(progressWithin, func() bool {
		return !slices.ContainsFunc(w.machines, func(m *machine) bool { return m.isLeaving })
	})

	// Nobody writes meanwhile, because a member must recover in an idle cluster too.
	if !w.eventually(w.awaitHealth) {
		w.violate(allRecover, "%s", w.ailment)
		return
	}
	w.demandWritesThroughAll()
	w.demandFailover()
}

// mustProgress reports whether the cluster can do without an admin. A lost disk may have been needed for a
// majority. And if it is that of the first founder, the others may be waiting for the cluster that it has begun.
func (w *world) mustProgress() bool {
	return w.emptied == nil || !w.hasChanged && w.plan.founders > 2 && w.emptied != w.machines[0]
}

// eventually returns the result of await, which may get a second try. Members that have moved may find each
// other only through their settings, and those change with a restart.
func (w *world) eventually(await func() bool) bool {
	if await() {
		return true
	}
	if !w.hasMoved || w.isViolated() {
		return false
	}

	w.count("restarts with new addresses")
	for _, m := range w.machines {
		w.kill(m, keepUnsynced)
	}
	w.startAll()
	return await()
}

func (w *world) startAll() {
	for _, m := range w.machines {
		m.exits = 0
		w.start(m)
	}
}

func (w *world) awaitWrite() bool { return w.awaitWriteThrough(w.contact) }

// awaitWriteThrough reports whether a write succeeds in time. contact may return nil.
func (w *world) awaitWriteThrough(contact func() *process) bool {
	// A key would prove less, because the leader has some in its buffer.
	hasWritten := false
	return w.runUntil(progressWithin, func() bool {
		if p := contact(); p != nil && !hasWritten {
			alias := fmt.Sprint("last-", w.random.Uint32())
			create := func(ctx context.Context) error { return createAlias(ctx, p, alias) }
			w.request(p, create, func(err error) { hasWritten = hasWritten || err == nil })
		}
		return hasWritten
	})
}

// awaitHealth reports whether the leader's status shows in time that each member is healthy, has caught up,
// and has its role. Otherwise w.ailment says what is wrong.
func (w *world) awaitHealth() bool {
	w.ailment = "no leader answers"
	isAsking := false

	return w.runUntil(progressWithin, func() bool {
		leader := w.leader()
		if w.ailment == "" || leader == nil || isAsking {
			return w.ailment == ""
		}

		var status cluster.Status
		p := leader.process
		ask := func(ctx context.Context) (err error) {
			status, err = p.node.Status(ctx)
			return err
		}

		isAsking = true
		w.request(p, ask, func(err error) {
			isAsking = false
			if err == nil {
				w.ailment = w.findAilment(status)
			}
		})
		return false
	})
}

// findAilment returns what is wrong with a member, or "".
func (w *world) findAilment(status cluster.Status) string {
	for _, m := range w.certainMembers() {
		i := slices.IndexFunc(status.Nodes, func(n cluster.NodeStatus) bool { return n.ID == m.id })
		if i < 0 {
			return m.name + " is no member"
		}

		node := status.Nodes[i]
		switch {
		case !node.Healthy || node.Applied < status.Applied:
			return fmt.Sprintf("%s is at index %d of %d: %s", m.name, node.Applied, status.Applied, node.Problem)
		case node.Role == cluster.RoleNonvoter && !m.isNonVoter:
			return m.name + " is not promoted"
		}
	}
	return ""
}

// certainMembers returns the machines that nobody has tried to remove.
func (w *world) certainMembers() []*machine {
	return filter(w.machines, func(m *machine) bool { return !m.mayBeRemoved })
}

// demandWritesThroughAll checks that each member can call the leader.
func (w *world) demandWritesThroughAll() {
	for _, m := range w.certainMembers() {
		if !w.awaitWriteThrough(m.openProcess) {
			w.violate(allRecover, "%s is healthy, but no write succeeds through it", m.name)
		}
	}
}

// demandFailover checks that three or more voters outlive their leader. A member that may still be removed
// could be needed for the majority.
func (w *world) demandFailover() {
	members, leader := w.certainMembers(), w.leader()
	voters := filter(members, func(m *machine) bool { return !m.isNonVoter })
	if len(members) < len(w.members()) || len(voters) < 3 || leader == nil || w.isViolated() {
		return
	}

	w.note("CRASH %s for good", leader.name)
	w.count("last crashes")
	w.crash(keepUnsynced, leader)
	if !w.awaitWrite() {
		w.violate(allRecover, "no write succeeds without %s", leader.name)
	}
}
