package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Package disaster explains when a key space is suspended, and why.

func refuseSuspended(name string) *pb.Result {
	return refusal.New(pb.Code_KEYSPACE_SUSPENDED,
		"follow the steps in 'kgs help keys exclude', which end with 'kgs keys exclude FILE --keyspace %s --resume'", name)
}

// suspendSmall suspends the key spaces that a disaster suspends, and returns their names.
func (t *Tables) suspendSmall() map[string]bool {
	suspended := disaster.Suspends(rowsOf(t.all))
	for name := range suspended {
		first := t.byName[name][0]
		first.row.Suspension = disaster.ID(t.tx)
		t.republish(first)
	}

	disaster.Open(t.tx.State, nil)
	t.tx.Unpublished = true
	return suspended
}

// refuseResume refuses to end another suspension than the one with this id. The caller's list of keys may
// predate that suspension, or may have been lost with it.
func refuseResume(first *tier, id uint64) *pb.Result {
	if current := first.row.Suspension; id != 0 && current != 0 && current != id {
		return refuseSuspended(first.row.Name)
	}
	return nil
}

// Confirm records that no key space is missing, so that new key spaces no longer start suspended. It ends no
// suspension. The result's Count is 1 if a disaster was unconfirmed.
func (t *Tables) Confirm() *pb.Result {
	if !t.tx.State.KeyspacesInDoubt {
		return &pb.Result{}
	}

	t.tx.State.KeyspacesInDoubt = false
	t.tx.State.Disaster = nil
	t.tx.Unpublished = true
	return &pb.Result{Count: 1}
}

// BeganSmall reports whether a key space exists, and its first tier is small.
func (t *Tables) BeganSmall(name string) bool {
	tiers := t.byName[cmp.Or(name, spacerow.Default)]
	return tiers != nil && disaster.IsSmall(tiers[0].row)
}

// BeganSmall is [Tables.BeganSmall] for other goroutines.
func (s *Spaces) BeganSmall(name string) bool {
	tiers := s.Tiers[cmp.Or(name, spacerow.Default)]
	return tiers != nil && tiers[0].Perm.Size() < disaster.LargeKeyspace
}

// staysUsed reports whether the key numbered pos is marked as used, and can never become unused again. kgs cannot
// issue such a key again, so Exclude saves itself a row in excluded_keys when an admin lists the key as in use.
//
// The exception is a key that was burned only as a safety margin, by a recovery or at the start of a new tier.
// staysUsed returns false for such a key, so that the key does get a row. The row matters if this cluster loses a
// split brain: it then tells the winning side about its excluded keys, but not about its margins. Without the row,
// the winning side could issue the key.
func (tr *tier) staysUsed(pos uint64) bool {
	// Only aliases are used above the high-water mark, and findExclusion handles those.
	if pos >= tr.row.HighWaterMark {
		return false
	}

	switch row := tr.usedAt(pos); {
	case row == nil:
		return false
	case row.Purpose == pb.Purpose_LEASE:
		return tr.row.Redeemable || row.Index < lostlog.LastRecovery(tr.tx.State)
	case row.Purpose != schema.PurposeBurned:
		return false
	default:
		isOfRecovery := slices.ContainsFunc(tr.tx.State.Recoveries, func(r *pb.Recovery) bool { return r.Index == row.Index })
		isMargin := row.Lease == 0 && (isOfRecovery || row.Time == tr.row.CreatedAt)
		return !isMargin
	}
}
