package mistakes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	simdisk "github.com/kgs-cluster/kgs/test/sim/disk"
)

// damagedLog: the log of a member is damaged. The member rejoins if the cluster can do without it.
// Or it is all that is left, and is repaired several times.
func (a *admin) damagedLog() {
	m := a.pick(a.voters())
	a.moveToFiles(m)
	flushed := m.disk.applied

	if a.canSpare(m) && a.oneIn(4) {
		a.trade(a.members...)
		a.stop(m)
		a.damageLog(m, flushed, flushed)
		a.start(m)
		a.linger()
		a.rejoin(m)
		return
	}

	for range 2 + a.random.IntN(3) {
		a.crashAndRepair(m, flushed)
		a.awaitWhole()
		a.audit()
	}
}

// crashAndRepair lets the shop trade. Then all members crash, and only m is left, with a damaged
// log. Its state has been flushed at least up to an index.
func (a *admin) crashAndRepair(m *machine, flushed uint64) {
	from := a.applied(m)
	if a.oneIn(4) {
		a.raiseFloor()
	}
	large := a.tradeHeavily(a.members...)
	a.catchUp()

	a.kill(a.members...)
	a.keepOnly(m)
	a.forgive(m.disk)
	isLost := a.damageLog(m, from, flushed)
	a.locked(func() { a.books.forgive(isLost) })
	a.isWithinMargin = !slices.ContainsFunc(large, isLost)

	// A repair may also lose later batches, but must say so.
	announced := a.repair(m, cluster.Floors{}).Lost
	a.locked(func() {
		for i, v := range a.books.vouchers {
			a.books.vouchers[i].mayBeLost = v.mayBeLost || strings.Contains(announced, fmt.Sprintf("%q", v.label))
		}
	})
}

// damageLog flips a bit in up to three entries after the index from, or deletes the whole log. It
// returns a test for the entries that may be lost.
func (a *admin) damageLog(m *machine, from, flushed uint64) (isLost func(index uint64) bool) {
	a.stands(damaged, m)

	var hit []uint64
	if !a.oneIn(8) {
		for range 1 + a.random.IntN(3) {
			index := from + 1 + a.random.Uint64N(max(m.disk.applied-from, 1))
			if simdisk.DamageEntry(m.disk.dir, index, a.random) {
				hit = append(hit, index)
			}
		}
	}
	if hit != nil {
		a.note("%s has damage in the log entries %v of %d", m, hit, m.disk.applied)
		return func(index uint64) bool { return slices.Contains(hit, index) }
	}

	a.note("%s loses its log", m)
	m.disk.remove("raft")
	return func(index uint64) bool { return index > flushed }
}

// raiseFloor makes the next order numbers come from further ahead than the margin reaches.
func (a *admin) raiseFloor() {
	floor := a.statsOf(orderSpace).Generated + margin + a.random.Uint64N(margin)
	a.note("the floor of %s is raised to %d", orderSpace, floor)
	a.costs.mayBurn = true

	a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
		_, err := node.UpdateKeyspace(ctx, &pb.UpdateKeyspace{Keyspace: orderSpace, Floor: floor}, nil)
		if errors.Is(err, fsm.ErrInvalidKeyspace) { // it would leave no key
			return nil
		}
		return err
	})
}
