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

// tier is one length of a key space: its row with the counters, its permutation, and its
// part of the key tables.
type tier struct {
	row        *pb.Keyspace
	dirty      bool // whether the current entry has changed row
	perm       *keyspace.Permutation
	blocklist  *keyspace.Blocklist
	reportedID []byte // its key in foreign_keys

	first *tier // the first length of the key space, which has the counts for all of them
	nth   int   // the number of shorter lengths

	// All lengths share these with Tables.
	tx       *txn.Txn
	front    *front
	lastUsed *cachedRow
}

// newTier returns the length that a row describes. It does not add it to t, so first and
// nth are unset until setTiers does that.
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

// describe returns an immutable description of the length, without its counters. Other packages
// and goroutines use it instead of the row, which commands keep changing.
func (tr *tier) describe() spacerow.Tier {
	return spacerow.Tier{
		ID:         tr.row.Id,
		Perm:       tr.perm,
		Blocklist:  tr.blocklist,
		Redeemable: tr.row.Redeemable,
		Standalone: tr.row.Standalone,
		Restricted: tr.row.Restricted,
		Retired:    tr.row.Retired,
	}
}

// describeAll returns the description of each length.
func describeAll(tiers []*tier) []spacerow.Tier {
	described := make([]spacerow.Tier, len(tiers))
	for i, tier := range tiers {
		described[i] = tier.describe()
	}
	return described
}

// isAllGenerated reports whether the high-water mark has reached the end of the length.
func (tr *tier) isAllGenerated() bool { return tr.row.HighWaterMark == tr.perm.Size() }

// isClaimingAliases reports whether some links have yet to be searched for aliases that are keys
// of this length. Until then, an unused key may have a link.
func (tr *tier) isClaimingAliases() bool { return tr.row.ClaimFrom != "" }

// expect stops the machine if ok is false: the key tables contradict each other about a run, and
// continuing could issue a key twice. found says what the positions are instead.
func (tr *tier) expect(ok bool, run keyspace.Run, found string) {
	if !ok {
		tr.tx.Fail(fmt.Errorf("%w: positions %d to %d of %q are %s",
			schema.ErrDamaged, run.From, run.To-1, tr.row.Name, found))
	}
}
