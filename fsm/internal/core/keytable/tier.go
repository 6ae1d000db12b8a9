package keytable

import (
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A tier holds the keys of a key space that have the same length. It has a row with counters in the table
// keyspaces, a permutation, and its own part of the key tables.
type tier struct {
	row        *pb.Keyspace
	dirty      bool // whether the current entry has changed row
	perm       *keyspace.Permutation
	blocklist  *keyspace.Blocklist
	reportedID []byte // its key in foreign_keys

	first *tier // the first tier of the key space, which has the counts for all of them
	nth   int   // the number of shorter tiers

	// All tiers share these with Tables.
	tx       *txn.Txn
	front    *front
	lastUsed *cachedRow
}

// newTier returns the tier that a row describes. The fields first and nth stay unset until setTiers adds the
// tier to t.
func (t *Tables) newTier(row *pb.Keyspace) (*tier, error) {
	perm, err := spacerow.Permutation(row)
	if err != nil {
		return nil, err
	}

	return &tier{
		row:        row,
		perm:       perm,
		blocklist:  keyspace.NewBlocklist(row.Blocklist),
		reportedID: reported.ID(row),
		tx:         t.tx,
		front:      &t.front,
		lastUsed:   &t.lastUsed,
	}, nil
}

// describe returns an immutable description of the tier, without its counters. Other packages
// and goroutines use it instead of the row, which commands keep changing.
func (tr *tier) describe() spacerow.Tier {
	return spacerow.Tier{
		ID:         tr.row.Id,
		ReportedID: tr.reportedID,
		Perm:       tr.perm,
		Blocklist:  tr.blocklist,
		Redeemable: tr.row.Redeemable,
		Standalone: tr.row.Standalone,
		Restricted: tr.row.Restricted,
		Retired:    tr.row.Retired,
		Suspended:  tr.row.Suspension != 0,
	}
}

// describeAll returns the description of each tier.
func describeAll(tiers []*tier) []spacerow.Tier {
	described := make([]spacerow.Tier, len(tiers))
	for i, tier := range tiers {
		described[i] = tier.describe()
	}
	return described
}

// isAllGenerated reports whether the high-water mark has reached the end of the tier.
func (tr *tier) isAllGenerated() bool { return tr.row.HighWaterMark == tr.perm.Size() }

// isClaimingAliases reports whether the search of Tables.prepareTier is incomplete. Until it is complete, an unused
// key may have a link, or an exclusion in another key space.
func (tr *tier) isClaimingAliases() bool { return tr.row.ClaimFrom != "" }

// expect asserts that the key tables are consistent. If ok is false, it stops the state machine, because
// continuing could issue a key twice.
//
// The other two arguments go into the error message. The last one says what is wrong with the positions in run. For
// example, "skipped before" gives a message like: positions 10 to 19 of "orders" are skipped before.
func (tr *tier) expect(ok bool, run keyspace.Run, found string) {
	if !ok {
		tr.tx.Fail(fmt.Errorf("%w: positions %d to %d of %q are %s",
			schema.ErrDamaged, run.From, run.To-1, tr.row.Name, found))
	}
}
