package mistakes

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// recover does what `kgs cluster recover --yes` does on a stopped machine.
func (a *admin) recover(m *machine) { a.recoverWith(m, cluster.Floors{}, false) }

// recoverWith is recover with --floor and --copy.
func (a *admin) recoverWith(m *machine, floors cluster.Floors, isCopy bool) {
	if _, err := a.runRecovery(a.newTool(m), floors, isCopy); err != nil {
		a.fail("repair", "%s cannot be recovered: %v", m, err)
	}
}

// recoverInterrupted is recoverWith, but the command may be interrupted and repeated.
func (a *admin) recoverInterrupted(m *machine, floors cluster.Floors) {
	a.repeatRecovery(m, floors, func() {})
}

// repair is recoverInterrupted for a damaged directory, whose node a supervisor may start before each
// try. It returns the damage that the command has shown first.
func (a *admin) repair(m *machine, floors cluster.Floors) cluster.Damage {
	return a.repeatRecovery(m, floors, func() {
		if a.oneIn(3) {
			a.start(m)
			time.Sleep(a.upTo(2 * time.Second))
			a.kill(m)
		}
	})
}

// repeatRecovery runs the command until nothing interrupts it.
func (a *admin) repeatRecovery(m *machine, floors cluster.Floors, beforeEach func()) (first cluster.Damage) {
	for try := 0; ; try++ {
		beforeEach()
		t := a.newTool(m)
		if a.oneIn(2) {
			a.planInterruption(t)
		}

		damage, err := a.runRecovery(t, floors, false)
		if damage != nil && first.Problem == "" {
			first = *damage
		}

		// If an earlier try has got far enough, the command says so.
		isDone := try > 0 && errors.Is(err, cluster.ErrRefused) && strings.Contains(err.Error(), "the only member already")
		if err == nil || isDone {
			return first
		}
		if !errors.Is(err, errInterrupted) {
			a.fail("repair", "%s cannot be recovered: %v", m, err)
		}
	}
}

// runRecovery runs `kgs cluster recover` once. It returns the damage that the command has shown, or nil.
func (a *admin) runRecovery(t *tool, floors cluster.Floors, isCopy bool) (*cluster.Damage, error) {
	m := t.machine
	a.note("%s is recovered, with the floor %q", m, floors.String())
	defer time.Sleep(poll + a.upTo(time.Second)) // no two recoveries have the same time

	stopped, err := cluster.OpenStopped(t.cfg)
	if err != nil {
		return nil, a.finish(t, err)
	}
	if isCopy || stopped.IsCopy() {
		stopped.DeclareCopy()
	}

	// Neither a drill nor a repair that announces no cost may harm the cluster.
	damage := stopped.Survivor().Damage
	if stopped.FloorCosts(floors) != nil && slices.Contains(a.members, m) {
		a.costs.allowAll()
	}

	t.block()
	if err = stopped.Recover(floors); err == nil {
		counts := stopped.KeyCounts()
		a.locked(func() { m.recovered = counts })
	}
	return damage, a.finish(t, errors.Join(err, stopped.Close()))
}

// recoveries: the admin gives up all members but one, perhaps twice, or too early. The others return.
func (a *admin) recoveries() {
	if len(a.voters()) < 2 {
		a.grow(false)
	}
	clear(a.shelf) // whom these copies know may be gone
	if m := a.pick(a.voters()); a.canSpare(m) && a.oneIn(5) {
		a.needlessRecovery(m)
		return
	}
	lost := a.giveUp()
	if a.oneIn(3) { // again, and another one of the first members survives
		first, second := a.members[0], a.pick(lost)
		if second.isVoter() {
			a.bringBack(second)
			a.kill(first, second)
			a.forgive(second.disk)
			a.recover(second)
			a.members, lost = []*machine{second}, append(without(lost, second), first)
			a.awaitWhole()
		}
	}
	back := a.some(0, lost)
	a.kill(back...)
	a.outwrite(a.members[0], back...)
	before := a.stockOf(a.members...)
	a.stands(stale, back...)
	for _, m := range back {
		a.start(m)
		if a.oneIn(3) {
			time.Sleep(a.upTo(time.Second))
		}
	}
	a.awaitEnd(back...)
	a.judgeBurned(before, a.members, back...)
	a.linger()
	a.kill(lost...)
	for _, m := range a.some(0, lost) {
		a.bringBack(m)
	}
}

// giveUp stops all members, and goes on with one. The admin may recover two by mistake. It returns
// the machines that are no members any more.
func (a *admin) giveUp() (lost []*machine) {
	voters := a.shuffled(a.voters())
	recovered := voters[:1+a.random.IntN(2)]
	a.upset(a.members...)
	for _, m := range recovered {
		a.forgive(m.disk)
		a.recover(m)
	}
	a.stands(rival, recovered...)
	if len(recovered) == 2 {
		a.locked(func() { a.books.contest = newContest(recovered[0], recovered[1]) })
	}
	leading := a.startRecovered(a.shuffled(recovered))

	var left []*machine
	await(endsWithin, func() bool {
		left = without(recovered, a.those(recovered, hasEnded)...)
		return len(left) <= 1
	})
	if len(left) != 1 {
		a.fail("one cluster", "of the recovered nodes %v, %v go on", recovered, left)
	}
	if leading != nil && left[0] != leading {
		a.fail("one side", "%s goes on, although %s has written more", left[0], leading)
	}

	for _, loser := range without(recovered, left...) {
		a.awaitReport(loser)
		a.locked(func() { a.endContest(left[0], loser) })
		a.judgeBurned(stockAfterRecoveries(left[0], loser), left, loser)
	}
	lost = without(a.members, left...)
	a.members = left
	a.stands(stale, lost...)
	a.stands(sound, left...)
	a.awaitWhole()
	return lost
}

// awaitReport demands that the winner of a contest burns the loser's keys as soon as the two have met.
func (a *admin) awaitReport(loser *machine) {
	if !await(endsWithin, func() bool { return len(a.those([]*machine{loser}, hasReported)) == 1 }) {
		a.fail("distinct keys", "%s has yielded, and its keys are not burned within %s", loser, endsWithin)
	}
	time.Sleep(poll) // for the answers that were on their way to a client
}

// startRecovered starts one or two recovered machines in turn. It returns the first one if that
// has gained a clear lead before the second one starts, or else nil.
func (a *admin) startRecovered(recovered []*machine) (leading *machine) {
	if len(recovered) == 2 && a.oneIn(4) {
		leading = recovered[0]
		a.start(leading)
		a.writeUntil(leading, recovered[1].disk.applied+clearLead)
		recovered = recovered[1:]
	}

	for _, m := range recovered {
		a.start(m)
		if a.oneIn(2) {
			time.Sleep(a.upTo(4 * time.Second))
		}
	}
	return leading
}

// needlessRecovery: a member is recovered while the others run and have a leader. It must yield.
func (a *admin) needlessRecovery(m *machine) {
	before := a.stockOf(a.members...)
	a.stop(m)
	right := m.disk.copy()
	a.stands(stale, m)
	a.judgeMajority()
	a.recover(m)
	a.start(m)
	a.awaitEnd(m)
	a.judgeBurned(before, without(a.members, m), m)
	a.linger()
	a.replace(m, right, true)
}

// bringBack makes a machine that was given up a member again.
func (a *admin) bringBack(m *machine) {
	refused := slices.Contains(a.those([]*machine{m}, hasEnded), m)
	a.members = append(a.members, m)
	if refused && a.oneIn(2) {
		a.rejoin(m)
	} else {
		a.joinsOthers(m)
		a.empty(m)
	}
	a.awaitWhole()
}

// drill: the admin practices a recovery on a copy, while its original runs. If that is out of reach at first,
// the admin must say that it is a copy.
func (a *admin) drill() {
	original := a.pick(a.voters())
	m := a.twin(original, a.copyOf(original))
	isCutOff := a.oneIn(2)
	a.cutOff(m, isCutOff)
	a.recoverWith(m, cluster.Floors{}, isCutOff)
	a.stands(apart, m)
	a.start(m)
	a.awaitReady(m)
	a.cutOff(m, false)
	a.letLearn()
	if a.oneIn(2) {
		a.stop(a.some(1, a.members)...)
	}
	a.linger()
	a.kill(m)
}
