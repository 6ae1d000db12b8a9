package mistakes

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// clearLead is more log entries than a side's clients write while the other side restarts.
const clearLead = 200

// twoSides: a recovered cluster and the nodes that it has left behind both serve, and then meet. Usually they have
// written about equally much, and overtake each other while they meet.
func (a *admin) twoSides() {
	clear(a.shelf)
	survivor := a.pick(a.voters())
	for !a.canSpare(survivor) {
		a.grow(false)
	}
	all := a.members
	old := without(all, survivor)

	a.stop(all...)
	shared := a.links()
	floors := cluster.Floors{Auto: a.oneIn(5)}
	a.forgive(survivor.disk)
	a.recoverWith(survivor, floors, false)
	a.members = []*machine{survivor}
	a.awaitWhole()
	for range a.random.IntN(3) {
		a.grow(false)
	}
	recovered := a.members

	a.stands(rival, slices.Concat(old, recovered)...)
	for _, m := range old {
		for _, other := range recovered {
			a.net.CutBoth(m.name, other.name)
		}
	}
	a.start(old...)
	a.awaitReady(old...)

	before := map[*machine]stock{old[0]: a.stockOf(old...), recovered[0]: a.stockOf(recovered...)}
	expected := a.raceSides(old, recovered)
	if floors.Auto {
		expected = recovered
	}
	a.joinSides(old, recovered)
	winners, losers := a.judgeSides(old, recovered, expected)
	a.judgeBurned(before[winners[0]], winners, losers...)

	a.kill(losers...)
	a.locked(func() {
		maps.DeleteFunc(a.books.links, func(key string, l link) bool {
			return shared[key] != l && slices.Contains(losers, l.by)
		})
	})
	behind := a.those(winners, hasEnded) // a node that lags may take its own side for the loser
	if !slices.Contains(winners, survivor) {
		a.locked(func() { maps.Copy(a.books.links, shared) })
		a.members = all
		behind = append(behind, survivor)
	}
	for _, m := range behind {
		a.kill(m)
		a.requestRejoin(m)
		a.rejoin(m)
	}
}

// raceSides lets two sides write apart. It returns the one with a clear lead, or nil if they are level.
func (a *admin) raceSides(one, other []*machine) (leading []*machine) {
	if a.oneIn(2) {
		one, other = other, one
	}

	if a.oneIn(3) {
		a.writeUntil(one[0], a.applied(other[0])+clearLead)
		return one
	}
	a.writeUntil(one[0], a.applied(other[0]))
	a.writeUntil(other[0], a.applied(one[0]))
	return nil
}

// joinSides lets two sides reach each other: while both are busy, or after a power cut, in any order.
func (a *admin) joinSides(one, other []*machine) {
	all := slices.Concat(one, other)
	if a.oneIn(3) {
		a.kill(all...)
		a.net.HealAll()
		for _, m := range a.shuffled(all) {
			a.start(m)
			time.Sleep(a.upTo(500 * time.Millisecond))
		}
		return
	}

	// The side that is behind writes next, so neither gets away.
	var clients sync.WaitGroup
	end := time.Now().Add(2 * time.Second)
	for _, pair := range [][2]*machine{{one[0], other[0]}, {other[0], one[0]}} {
		pause := 5*time.Millisecond + a.upTo(20*time.Millisecond)
		clients.Go(func() {
			for ; time.Now().Before(end); time.Sleep(pause) {
				if a.applied(pair[0]) <= a.applied(pair[1]) {
					_ = a.write(pair[0]) // its side may have stopped
				}
			}
		})
	}
	time.Sleep(a.upTo(200 * time.Millisecond))
	a.net.HealAll()
	clients.Wait()
}

// judgeSides demands that one side goes on, and that the other one stops or is known. expected may be nil.
func (a *admin) judgeSides(one, other, expected []*machine) (winners, losers []*machine) {
	hasStopped := func(side []*machine) bool { return len(a.those(side, hasEnded)) == len(side) }
	await(2*endsWithin, func() bool { return hasStopped(one) || hasStopped(other) })

	winners, losers = one, other
	if !a.writes(one) {
		winners, losers = other, one
	}

	switch {
	case !a.writes(winners):
		a.fail("one side", "neither %v nor %v writes; %v have ended", one, other, a.those(slices.Concat(one, other), hasEnded))
	case hasStopped(losers):
		if expected != nil && expected[0] != winners[0] {
			a.fail("one side", "%v go on, although %v have a floor or have written more", winners, expected)
		}
	case len(a.those(slices.Concat(one, other), hasEnded)) == 0:
		a.fail("one side", "no node of %v and %v has ended", one, other)
	default: // the survivor has ended, and the lost nodes know no other member of its side
		a.judgeWarnings(slices.Concat(one, other))
	}
	return winners, losers
}

// writes reports whether a side accepts a link.
func (a *admin) writes(side []*machine) bool {
	left := without(side, a.those(side, hasEnded)...)
	return len(left) > 0 && await(writesWithin, func() bool { return a.write(left[0]) == nil })
}

// judgeWarnings demands that each node which runs reports the other side.
func (a *admin) judgeWarnings(machines []*machine) {
	for _, m := range without(machines, a.those(machines, hasEnded)...) {
		node := a.nodeOf(m)
		if node == nil { // it has ended just now
			continue
		}

		ctx, cancel := context.WithTimeout(context.Background(), writesWithin)
		status, err := node.Status(ctx)
		cancel()
		if !slices.ContainsFunc(status.Nodes, func(n cluster.NodeStatus) bool { return n.OtherSide != "" }) {
			a.fail("one side", "%s runs beside another side, and its status is %+v, %v", m, status.Nodes, err)
		}
	}
}

// outwrite gives a machine's side more changes than the stopped machines of another side have.
func (a *admin) outwrite(m *machine, stopped ...*machine) {
	const unapplied = 30 // entries that a log may have beyond its state
	for _, other := range stopped {
		a.writeUntil(m, other.disk.applied+unapplied)
	}
}

// writeUntil creates at least one link through a machine, and more until it has applied an index.
func (a *admin) writeUntil(m *machine, index uint64) {
	if !awaitEach(time.Millisecond, 2*writesWithin, func() bool { return a.write(m) == nil && a.applied(m) >= index }) {
		a.fail("progress", "%s does not write up to index %d", m, index)
	}
}

// applied returns the applied index of a machine's node, or 0 if none runs.
func (a *admin) applied(m *machine) uint64 {
	if node := a.nodeOf(m); node != nil {
		return node.Machine().Applied()
	}
	return 0
}
