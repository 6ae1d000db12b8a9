package mistakes

import (
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// In these mistakes, old copies are a majority of the voters that they know. So they serve, and the
// cluster has two histories until a rejoin reports one of them.

// copyServesApart: a member starts from a copy from the time when it was the only one. It serves while it
// is cut off from the others, and then rejoins.
func (a *admin) copyServesApart() {
	m := a.pick(a.voters())
	a.shrinkTo(m)
	a.keepOnly(m)
	saved := a.checkpoint()
	old := a.copyOf(m)

	a.grow(false)
	a.grow(false)
	others := without(a.members, m)
	if a.oneIn(2) {
		a.trade(a.members...)
	}
	a.letLearn()

	a.stop(m)
	a.note("%s is restored from a copy, and is cut off", m)
	a.cutOff(m, true)
	a.change(m, rival, func() {
		m.disk = old
		m.ownBooks = saved
	})
	a.start(m)
	a.awaitReady(m)

	before := a.stockOf(others...)
	for range 1 + a.random.IntN(2) {
		a.tradeHeavily(m)
		if a.oneIn(2) {
			a.trade(others...)
		}
	}

	if a.oneIn(3) {
		a.stop(m)
	}
	a.cutOff(m, false)
	a.stands(stale, m)
	a.start(m)
	a.awaitEnd(m)

	a.wipe(m)
	a.locked(func() { m.ownBooks = nil })
	a.giveUpHistory(saved)
	a.start(m)
	a.judgeBurned(before, others, m)
}

// rolledBackMajority: all members but one return to a snapshot of their disks, and serve. The admin
// keeps their history, and forces the intact member to rejoin. Or the admin recovers that member, and
// lets the others rejoin.
func (a *admin) rolledBackMajority() {
	clear(a.shelf)
	intact := a.pick(a.members)
	for !a.canSpare(intact) {
		a.grow(false)
	}
	rolledBack := without(a.members, intact)

	saved := a.stopCaughtUp()
	snapshots := map[*machine]*disk{}
	for _, m := range rolledBack {
		snapshots[m] = m.disk.copy()
	}
	a.awaitWhole()
	a.tradeHeavily(a.members...)
	a.letLearn()
	a.stopCaughtUp()

	a.note("%v are restored from copies", rolledBack)
	for _, m := range rolledBack {
		a.change(m, rival, func() { m.disk = snapshots[m] })
	}
	original := a.goBackTo(saved)
	a.start(rolledBack...)
	a.awaitReady(rolledBack...)
	a.tradeHeavily(rolledBack...)

	if intact.isVoter() && a.oneIn(3) {
		a.keepIntactMember(intact, original)
		return
	}
	a.forceRejoin(intact)
	a.giveUpHistory(original)
}

// stopCaughtUp stops all members once each has all that was acknowledged. It returns a clone of the books.
func (a *admin) stopCaughtUp() *books {
	a.lull.Store(true)
	defer a.lull.Store(false)
	time.Sleep(requestTimeout)

	saved := a.checkpoint()
	a.stop(a.members...)
	return saved
}

// forceRejoin gives up the changes that only an intact member has. The admin may try without force first.
func (a *admin) forceRejoin(m *machine) {
	a.joinsOthers(m)
	if a.oneIn(2) {
		a.requestRejoin(m)
		if err := a.tryRejoin(m); !errors.Is(err, cluster.ErrRefused) {
			a.fail("repair", "%s has the only copy of some changes, and its rejoin without force is not refused: %v", m, err)
		}
	}

	a.note("%s is forced to rejoin", m)
	if _, err := cluster.ForceRejoin(m.disk.mount(m.cfg)); err != nil {
		a.fail("repair", "%s cannot be forced to rejoin: %v", m, err)
	}
	a.awaitRejoin(m)
}

// keepIntactMember recovers the member that was not rolled back, whose history is in the books original.
func (a *admin) keepIntactMember(intact *machine, original *books) {
	all := a.members
	rolledBack := without(all, intact)
	if a.oneIn(2) { // the old copies meet it first
		a.lull.Store(true)
		a.stands(rival, intact)
		a.start(intact)
		await(endsWithin, func() bool { return len(a.those(rolledBack, hasEnded)) > 0 })
	}
	a.kill(all...)
	a.lull.Store(false)

	since := a.goBackTo(original)
	a.recoverInterrupted(intact, cluster.Floors{Auto: true})
	a.keepOnly(intact)
	a.awaitWhole()

	a.members = all
	for _, m := range a.shuffled(rolledBack) {
		a.requestRejoin(m)
		a.wipe(m)
	}
	a.giveUpHistory(since)
}
