package keytable

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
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

	t.tx.State.KeyspacesInDoubt = true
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

// OfLink returns the name of the key space that has generated the key of a link.
func (t *Tables) OfLink(key string) (name string, ok bool) {
	for _, i := range t.index.Candidates(key) {
		if tr := t.all[i]; generates(tr.row, tr.perm, key) {
			return tr.row.Name, true
		}
	}
	return "", false
}

// OfLink is [Tables.OfLink] for other goroutines.
func (s *Spaces) OfLink(key string) (name string, ok bool) {
	for _, i := range s.index.Candidates(key) {
		if row := s.formats[i]; generates(row, s.byID[row.Id].Perm, key) {
			return row.Name, true
		}
	}
	return "", false
}

// generates reports whether a tier can generate a key for a link.
func generates(row *pb.Keyspace, perm *keyspace.Permutation, key string) bool {
	_, ok := perm.Position(key)
	return ok && spacerow.HasLinks(row)
}

// staysUsed reports whether a position is used, and can never become unused again.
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
	default:
		return row.Purpose == schema.PurposeBurned
	}
}
