package mistakes

import (
	"maps"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// The manual's procedures are no mistakes. But they reuse ids, and anything can happen between two steps.

// interrupt comes between two steps: a member that runs may crash and restart, or be cut off for a while.
func (a *admin) interrupt() {
	running := a.those(a.members, runsIntact)
	if len(running) == 0 {
		return
	}
	switch m := a.pick(running); a.random.IntN(4) {
	case 0:
		a.kill(m)
		time.Sleep(a.upTo(time.Second))
		a.start(m)
	case 1:
		a.note("%s is cut off", m)
		a.cutOff(m, true)
		time.Sleep(a.upTo(4 * a.defaults.Heartbeat))
		a.cutOff(m, false)
	}
}

// lengthenLog writes more entries than raft sends at once, so that a later joiner has today's members for a while.
func (a *admin) lengthenLog() {
	for range 70 {
		if a.write(a.members[0]) != nil {
			return
		}
	}
}

// replacement: a member is replaced by an empty node with its id. Usually it is the first one.
func (a *admin) replacement() {
	m := a.members[0]
	if a.oneIn(3) {
		m = a.pick(a.members)
	}
	for !a.canSpare(m) {
		a.grow(false)
	}
	a.stop(m)
	a.interrupt()
	if a.oneIn(8) { // a change of mind
		return
	}
	a.remove(m)
	a.interrupt()
	a.prepareJoin(m)
	a.interrupt()
	a.joinInterrupted(m)
}

// needlessRejoin: an intact member rejoins. While it is down, the others restart one by one, and so
// may release keys that its state shows as leased.
func (a *admin) needlessRejoin() {
	m := a.pick(a.members)
	for !a.canSpare(m) {
		a.grow(false)
	}
	others := without(a.members, m)

	a.stop(m)
	for _, other := range a.some(1, others) {
		a.awaitReady(others...)
		a.shutDown(other)
		a.start(other)
	}
	a.awaitReady(others...)

	a.requestRejoin(m)
	a.rejoin(m)
}

// prepareJoin empties a machine that was removed while it was off, in one of the two documented ways.
func (a *admin) prepareJoin(m *machine) {
	if a.oneIn(4) {
		a.wipe(m)
		return
	}
	a.joinsOthers(m)
	a.empty(m)
}

// joinInterrupted starts empty machines, and cuts each off from the other members once it has some of the log. What
// it has may list its id as a voter, but it must not lead.
func (a *admin) joinInterrupted(joiners ...*machine) {
	others := without(a.members, joiners...)
	a.start(joiners...)
	waiting := joiners
	awaitEach(100*time.Microsecond, 3*time.Second, func() bool {
		for _, m := range a.those(waiting, func(m *machine) bool {
			return m.node() != nil && m.node().Machine().Applied() > 0
		}) {
			a.note("%s is cut off while it catches up", m)
			for _, other := range others {
				a.net.CutBoth(m.name, other.name)
			}
			waiting = without(waiting, m)
		}
		return len(waiting) == 0
	})
	restarted := a.some(0, joiners)
	a.kill(restarted...)
	a.start(restarted...)
	time.Sleep(6 * a.defaults.Heartbeat)
	for _, m := range without(joiners, waiting...) {
		if node := a.nodeOf(m); node != nil {
			if _, leads := node.Age(); leads {
				a.fail("one cluster", "%s leads, although it has never been a voter", m)
			}
		}
		a.cutOff(m, false)
	}
}

// recoveryByTheBook: one member is recovered, and all others join it together.
func (a *admin) recoveryByTheBook() {
	clear(a.shelf)
	a.lengthenLog()
	all, survivor := a.members, a.pick(a.voters())
	a.upset(all...)
	a.forgive(survivor.disk)
	a.recoverInterrupted(survivor, cluster.Floors{})
	a.members = []*machine{survivor}
	a.start(survivor)
	a.interrupt()
	a.awaitWhole()
	a.members = all
	lost := without(all, survivor)
	for _, m := range lost {
		a.prepareJoin(m)
		a.interrupt()
	}
	a.joinInterrupted(lost...)
}

// hastyRecovery: a member is recovered, and then the others turn out to be intact, and write more. When the recovered
// node returns, it must stop. If it has served too, the admin may choose either side.
func (a *admin) hastyRecovery() {
	clear(a.shelf)
	m := a.pick(a.voters())
	for !a.canSpare(m) {
		a.grow(false)
	}
	others := without(a.members, m)
	before := a.stockOf(a.members...)
	a.stop(a.members...)
	shared, applied := a.links(), m.disk.applied
	a.recover(m)
	served := a.oneIn(2)
	if served || a.oneIn(2) {
		a.runAlone(m, served)
	}
	own := a.links()
	a.locked(func() { a.books.links = maps.Clone(shared) })
	a.stands(stale, m)
	a.start(others...)
	a.judgeMajority()
	a.interrupt()
	a.awaitReady(others...)
	if served {
		a.outwrite(others[0], m)
	}
	if !served && a.oneIn(2) { // the power fails, and all return together
		a.letLearn()
		a.kill(others...)
	}
	a.start(a.shuffled(a.members)...)
	a.awaitEnd(m)
	a.judgeMajority()
	a.judgeBurned(before, others, m)
	if !served || a.oneIn(2) {
		a.rejoin(m)
		a.judgeBurned(before, others, m)
		return
	}
	a.chooseSide(m)
	maps.DeleteFunc(own, func(key string, l link) bool { return shared[key] == l && l.index > applied })
	a.locked(func() { a.books.links = own })
	a.awaitWhole()
	a.bringBack(a.pick(others))
}

// runAlone runs a recovered node for a moment, with or without clients.
func (a *admin) runAlone(m *machine, clients bool) {
	a.lull.Store(!clients)
	defer a.lull.Store(false)
	a.start(m)
	a.awaitReady(m)
	if clients {
		time.Sleep(2 * time.Second)
	}
	a.stop(m)
}

// chooseSide recovers a node that has yielded. All other members must yield to it.
func (a *admin) chooseSide(m *machine) {
	others := without(a.members, m)
	a.kill(m)
	a.recover(m)
	a.members = []*machine{m}
	a.stands(stale, others...)
	a.stands(sound, m)
	a.start(m)
	a.awaitEnd(others...)
	a.kill(others...)
}

func (a *admin) links() (links map[string]link) {
	a.locked(func() { links = maps.Clone(a.books.links) })
	return links
}

func (a *admin) awaitReady(machines ...*machine) {
	for _, m := range machines {
		if !await(writesWithin, func() bool { return isReady(a.nodeOf(m)) }) {
			a.fail("progress", "%s is not ready within %s", m, writesWithin)
		}
	}
}
