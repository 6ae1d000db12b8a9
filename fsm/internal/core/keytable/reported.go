package keytable

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// No lease grants a position in foreign_keys. Such a position is burned at the first of these:
//
//   - Its report finds it free or in quarantine.
//   - Its length completes the search for aliases. Each new length searches before its first lease,
//     whether a creation, a growth, a recovery or a restore has added it.
//   - A release or a return ends the lease that it had when it was reported.

// Burn adds the keys that the loser of a split brain has reported to foreign_keys, and burns them.
// It moves no cursor. The leader of op.Term has emptied its buffers. In any other term the command
// is refused, because another buffer may hold the keys.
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

// burnReported burns the foreign positions that are free or in quarantine, and returns their number.
// It waits for the search for aliases, which extends a floor at the high-water mark.
func (tr *tier) burnReported() uint64 {
	runs := tr.reportedAmong(keyspace.Run{To: tr.perm.Size()})
	if len(runs) == 0 || tr.isClaimingAliases() {
		return 0
	}

	// A restore expects only aliases above the high-water mark. So the mark rises, and the positions
	// between the runs stay unused, as after a jump.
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
