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

// WasReturned reports whether a caller has returned any key of a direct lease (a lease for a single request).
// result is the result of the lease, and firstID is the id of the key space's first tier.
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

// mayHideLease reports whether a key may have been burned while a caller still held it. WasReturned must not
// count such a key as returned. leasedAt is the log index of the key's lease, and row is the key's current
// row of used_keys, or nil.
//
// Floors, recoveries and split-brain reports never burn a leased key, so a burned key was normally returned
// first. Only a restore burns leased keys. It normally saves their leases in held_keys, where readHolderRow
// finds them.
//
// Before cmdset.HeldKeys, no restore saved leases. Since then, a restore that saves none records a break in
// state.Recoveries (see package lostlog), so mayHideLease looks for a break after the lease. A recovery
// records a break too. But the rows that a recovery burns have the log index of its break, whereas a
// restore's rows have an earlier index.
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
