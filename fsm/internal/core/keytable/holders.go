package keytable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A tier is the keys of one length in a key space. To burn a key is to mark it as used for good.

// IsHandedOut reports whether a caller may have received key for use as a short link. It ignores key spaces
// that are not meant for links, such as those of voucher codes.
//
// The leader reserves keys in bulk, and later hands them out from memory. The tables record only the
// reservation, so IsHandedOut also reports true for a reserved key that nobody has received yet. Restoring a
// backup normally preserves the record of these reservations.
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

	holders := holderReader{view: view}
	for _, grant := range result.Grants {
		for pos := grant.From; pos < grant.From+grant.Count; {
			row, err := holders.rowAt(cmp.Or(grant.Space, firstID), pos)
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

// holderReader is readHolderRow for many positions. Exclusions cut one lease into thousands of grants that lie in
// the same row, so holderReader reuses the last row of a lease.
type holderReader struct {
	view *store.View

	row    *pb.Used
	tierID uint32
	from   uint64 // the position for which row was read
}

func (r *holderReader) rowAt(tierID uint32, pos uint64) (_ *pb.Used, err error) {
	// A burned row does not tell whether held_keys has a lease for the next position.
	isLease := r.row != nil && r.row.Purpose == pb.Purpose_LEASE
	if !isLease || tierID != r.tierID || pos < r.from || pos >= r.row.To {
		r.tierID, r.from = tierID, pos
		r.row, err = readHolderRow(r.view, tierID, pos)
	}
	return r.row, err
}

// mayHideLease reports whether restoring a backup may have erased a key's lease (reservation). row is the key's
// current row of used_keys, or nil, and leasedAt is the log index of the lease.
//
// WasReturned calls mayHideLease for a key whose lease is no longer recorded. Normally the lease is gone because
// the client gave the key back, and a retry of the client's request for keys is then refused. But if a restore
// erased the lease, the client still holds the key, and the retry should get the same keys again.
//
// When in doubt, mayHideLease reports true, so a retry may get a key that the client gave back. That causes no
// duplicate: the result is true only for burned keys, which kgs never gives to another client.
func mayHideLease(row *pb.Used, leasedAt uint64, state *pb.ClusterState) bool {
	if row.GetPurpose() != schema.PurposeBurned {
		return false
	}
	// Until the upgrade to cmdset.HeldKeys, no restore keeps a record of leases.
	if cmdset.Of(state) < cmdset.HeldKeys {
		return true
	}

	// The key is burned, and its lease is gone, even from the table held_keys. Either the client gave the key back,
	// or a restore erased the lease without saving it in held_keys. state.Recoveries lists all such restores, and
	// also all recoveries from a surviving node. So the client must have given the key back in two cases:
	//
	//   - state.Recoveries lists nothing that happened after the lease.
	//   - A recovery burned the key. A recovery never burns a key that is still leased.
	//
	// The second case shows in row.Index, which then equals the log index of an item in state.Recoveries. A row
	// that a restore burned normally has an earlier index than the restore itself. If the two are equal, the
	// restore is mistaken for a recovery, and the client's retry is refused.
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
