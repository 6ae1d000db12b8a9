package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// A tier is the keys of one length in a key space. To burn a key is to mark it as used for good.

// IsHandedOut reports whether a caller may hold key. That is the case if the key is leased, or was leased
// when a restore burned it. A key that is still in the leader's buffer counts too, because only the leader
// knows which leased keys it has handed out. IsHandedOut ignores key spaces whose keys cannot get links.
func (s *Spaces) IsHandedOut(db *store.DB, key string) (bool, error) {
	view, err := db.View()
	if err != nil {
		return false, err
	}
	defer view.Close()

	for _, i := range s.index.Candidates(key) {
		format := s.formats[i]
		tier := s.byID[format.Id]
		pos, hasPosition := tier.Perm.Position(key)
		if !hasPosition || !spacerow.HasLinks(format) {
			continue
		}

		row, err := readHolderRow(view, tier.ID, pos)
		if err != nil {
			return false, err
		}
		if row != nil && row.Purpose == pb.Purpose_LEASE {
			passedOver, err := s.isPassedOver(view, format, key, pos)
			return !passedOver, err
		}
	}
	return false, nil
}

// isPassedOver reports whether a leased key was not granted, because it has a blocked word or was
// excluded before its lease. format is the row of the key's tier.
func (s *Spaces) isPassedOver(view *store.View, format *pb.Keyspace, key string, pos uint64) (bool, error) {
	tier := s.byID[format.Id]
	canonical, _ := tier.Perm.Canonical(key)
	if tier.Blocklist.Blocks([]byte(canonical)) {
		return true, nil
	}

	first := s.Tiers[format.Name][0]
	nth := int(format.Length) - first.Perm.Space().Length
	value, found, err := view.Get(store.ExcludedKeys, schema.ExcludedKey(first.ID, nth, pos))
	return schema.ExcludedRow(value, found) == schema.NeverIssued, err
}

// WasReturned reports whether a caller has returned any key that a direct lease has granted. result
// is that of the lease, and firstID the id of the first tier of its key space.
func WasReturned(db *store.DB, firstID uint32, result *pb.Result) (bool, error) {
	view, err := db.View()
	if err != nil {
		return false, err
	}
	defer view.Close()

	state := &pb.ClusterState{}
	rows := view.Cursor()
	defer rows.Close()
	if err := schema.ReadRow(rows, store.Meta, schema.StateKey, state); err != nil {
		return false, err
	}

	for _, grant := range result.Grants {
		for pos := grant.From; pos < grant.From+grant.Count; {
			row, err := readHolderRow(view, cmp.Or(grant.Space, firstID), pos)
			if err != nil {
				return false, err
			}
			if !isLeasedAs(row, grant.Lease) && !mayHideLease(row, result.Index, state) {
				return true, nil
			}
			pos = row.To
		}
	}
	return false, nil
}

// mayHideLease helps WasReturned with a key that was leased at log index leasedAt, and now has this row of
// used_keys, which may be nil. It reports whether the key may have been burned without having been returned.
//
// Floors, recoveries and split-brain reports never burn a leased key, so a burned key was normally returned
// first. The exception is a restore that does not save the leases in held_keys. Such a restore adds a break
// to state.Recoveries (see package lostlog). A recovery adds a break too, but is easy to rule out: the rows
// that it burns have exactly the index of the break.
//
// The result can wrongly be true, for example if a key is returned, a floor burns the key, and a recovery
// follows. WasReturned then misses the return. That is safe, because no other caller gets a burned key.
func mayHideLease(row *pb.Used, leasedAt uint64, state *pb.ClusterState) bool {
	if row.GetPurpose() != schema.PurposeBurned {
		return false
	}
	if cmdset.Of(state) < cmdset.HeldKeys {
		return true
	}

	byRecovery := slices.ContainsFunc(state.Recoveries, func(r *pb.Recovery) bool { return r.Index == row.Index })
	return leasedAt < lostlog.LastRecovery(state) && !byRecovery
}

// readHolderRow is readUsedRow, but for a burned position it prefers the lease that a restore has
// kept in held_keys.
func readHolderRow(view *store.View, id uint32, pos uint64) (*pb.Used, error) {
	row, err := readUsedRow(view, id, pos)
	if row.GetPurpose() != schema.PurposeBurned {
		return row, err
	}

	key, value, ok, err := view.Floor(store.HeldKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	if run, held, ok := schema.UsedRow(key, value, ok); ok && run.Contains(pos) {
		return held, nil
	}
	return row, err
}
