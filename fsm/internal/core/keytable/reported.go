package keytable

import (
	"bytes"
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// After a split brain, the side that lost reports the keys that it may have issued, and this cluster must
// never issue them again. The table foreign_keys remembers the reported keys. Each one is burned (marked as
// used for good) as soon as possible:
//
//   - A key that is free, or was returned and is waiting to become free, is burned when the report arrives.
//   - A key that this cluster has already reserved or issued is burned if the leader or a caller gives it
//     back.
//   - A key of a length that this cluster is not ready to issue yet is burned just before that length becomes ready
//     (see Tables.prepareTier).

// Burn marks the keys in op as used for good, so that this cluster never issues them. After a split brain,
// the side that lost sends these keys because it may have issued them already. Burn does not move the cursor,
// where leases start.
//
// Burn cannot reach the keys that the leader holds in memory, ready to hand out. So the leader gives those
// keys back before it proposes the command, and puts its raft term in op.Term. Burn refuses if the term has
// changed since, because a new leader may hold some of the keys in memory again.
func (t *Tables) Burn(op *pb.BurnKeys) *pb.Result {
	if op.Term != t.tx.Term {
		return refusal.New(pb.Code_NOT_STOPPED, "the buffers were emptied in term %d, this is term %d", op.Term, t.tx.Term)
	}

	result := &pb.Result{Burned: map[string]uint64{}, Waiting: map[string]uint64{}}
	for _, keys := range op.Lengths {
		row := proto.CloneOf(keys)
		t.tx.Get(store.ForeignKeys, keys.Permutation, row)
		reported.Add(row, keys)
		t.tx.Put(store.ForeignKeys, keys.Permutation, row)

		at := slices.IndexFunc(t.all, func(tr *tier) bool { return bytes.Equal(tr.reportedID, keys.Permutation) })
		if at < 0 || t.all[at].isClaimingAliases() {
			result.Waiting[keys.Keyspace] += schema.CountPositions(reported.Runs(keys))
		} else if burned := t.all[at].burnReported(); burned > 0 {
			result.Burned[t.all[at].row.Name] += burned
		}
	}
	return result
}

// noteOverlap sets ClusterState.OverlapReportedAt if the losing side of a split brain has excluded a key that this
// side has used, and has not excluded. A mere copy of this side's past has no such exclusion.
func (t *Tables) noteOverlap(tiers []*tier, excluded []keyPlace) {
	isOverlap := func(place keyPlace) bool {
		if place.nth >= len(tiers) {
			return false
		}
		tr := tiers[place.nth]
		// A burned position counts too, because a restore burns the leases after its backup, and keeps their answers.
		return tr.usedAt(place.pos) != nil && tr.exclusionAt(place.pos) == schema.NotExcluded
	}
	if disaster.IsSmall(tiers[0].row) && slices.ContainsFunc(excluded, isOverlap) {
		t.tx.State.OverlapReportedAt = t.tx.Index
	}
}

// WasReported reports whether the losing side of a split brain may have issued a key of the grants. tiers are
// those of the grants' key space.
func WasReported(db *store.DB, tiers []spacerow.Tier, grants []*pb.Grant) (bool, error) {
	for _, tier := range tiers {
		row := &pb.ForeignKeys{}
		if err := schema.GetRow(db, store.ForeignKeys, tier.ReportedID, row); err != nil {
			return false, err
		}

		runs := reported.Runs(row)
		isReported := func(g *pb.Grant) bool {
			inside, _ := reported.Split(keyspace.Run{From: g.From, To: g.From + g.Count}, runs)
			return cmp.Or(g.Space, tiers[0].ID) == tier.ID && len(inside) > 0
		}
		if len(runs) > 0 && slices.ContainsFunc(grants, isReported) {
			return true, nil
		}
	}
	return false, nil
}

// reportedAmong returns the parts of the runs that are in foreign_keys, in the same order.
func (tr *tier) reportedAmong(runs ...keyspace.Run) (parts []keyspace.Run) {
	row := &pb.ForeignKeys{}
	tr.tx.Get(store.ForeignKeys, tr.reportedID, row)
	reportedRuns := reported.Runs(row)

	for _, run := range runs {
		inside, _ := reported.Split(run, reportedRuns)
		parts = append(parts, inside...)
	}
	return parts
}

// burnReported burns the reported positions that are free or in quarantine, and returns their number. It does
// nothing during the search for aliases, because burnMoreForAliases needs the high-water mark unchanged.
func (tr *tier) burnReported() uint64 {
	runs := tr.reportedAmong(keyspace.Run{To: tr.perm.Size()})
	if len(runs) == 0 || tr.isClaimingAliases() {
		return 0
	}

	// A restore expects that only aliases are used above the high-water mark. So first generate all positions
	// up to the last reported one. The positions between the reported runs stay unused, as after a jump.
	if end := runs[len(runs)-1].To; end > tr.row.LeasedTo {
		tr.skipTo(end)
	}

	before := tr.tally().Burned
	tr.burnQuarantine(0, runs...)
	tr.burnUnused(runs...)

	spacerow.EndSeal(tr.row)
	tr.dirty = true
	return tr.tally().Burned - before
}
