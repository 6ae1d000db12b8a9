package mistakes

import (
	"context"
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// absentSurvivor: a voter is down while the shop trades heavily. Then all others are lost, and the admin
// recovers that voter without a floor.
func (a *admin) absentSurvivor() {
	m := a.pick(a.voters())
	for !a.canSpare(m) {
		a.grow(false)
	}
	others := without(a.members, m)

	saved := a.checkpoint()
	a.stop(m)
	a.takeManyOrderNumbers(others...)
	a.trade(others...)

	a.kill(others...)
	saved.absorb(a.goBackTo(saved))
	a.keepOnly(m)
	a.recoverInterrupted(m, cluster.Floors{})
}

// sameBackupAgain gives up a cluster that has continued from a backup or a disk snapshot, and prepares the books
// for another one that starts from there. first is the books with which the first such cluster began.
//
// In a large key space, only jumps keep two such clusters apart, and this profile has none. So the new books
// have only the shop's keys of the cluster that is given up.
func (a *admin) sameBackupAgain(first *books) {
	next := first.clone()
	next.absorb(a.goBackTo(next))
	maps.DeleteFunc(next.keys.issuers, func(key, _ string) bool {
		_, isOfShop := bitOf(key)
		return !isOfShop && first.keys.issuers[key] == ""
	})
}

// followDisasterSteps does what a recovery or a restore has printed, in that order. The admin resumes only the
// key spaces that kgs has suspended, and computes nothing.
func (a *admin) followDisasterSteps() {
	for _, space := range []string{orderSpace, giftSpace} {
		suspension := a.statsOf(space).Suspension
		if suspension == 0 {
			continue
		}

		var inUse []string
		if !a.trustsMargin(space) {
			inUse = a.stopAndExport(space)
		}
		a.resume(space, suspension, inUse)
	}
	a.isWithinMargin = false

	a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
		_, outcome := node.ConfirmKeyspaces(ctx, nil)
		return outcome.Err
	})
}

// trustsMargin reports whether the admin resumes a key space with an empty file. That is a mistake, but the
// margin must cover it if few keys were lost, and if the margin was not cut to half of the remaining keys. A
// complete list would hide a margin that is too small.
func (a *admin) trustsMargin(space string) bool {
	stats := a.statsOf(space)
	return a.isWithinMargin && stats.Excluded == 0 && stats.Left > 3*margin && !a.oneIn(4)
}

// stopAndExport stops the shop, which empties its pool, and returns the keys that the shop has used.
func (a *admin) stopAndExport(space string) (inUse []string) {
	a.locked(func() {
		if space == orderSpace {
			a.books.pool = nil
		}
		inUse = a.books.keys.ofShop(space)
	})
	return inUse
}

// resume does what `kgs keys exclude FILE --resume` does.
func (a *admin) resume(space string, suspension uint64, inUse []string) {
	a.note("%s is resumed, with %d keys in use", space, len(inUse))
	for part := range slices.Chunk(inUse, fsm.MaxExclude) {
		a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
			_, outcome := node.ExcludeKeys(ctx, space, part, cluster.ExcludeOptions{InUse: true}, nil)
			return outcome.Err
		})
	}

	a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
		_, err := node.UpdateKeyspace(ctx, &pb.UpdateKeyspace{Keyspace: space, Resume: suspension}, nil)
		return err
	})
}
