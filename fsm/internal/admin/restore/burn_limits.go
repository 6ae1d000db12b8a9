package restore

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// plannedSpace is one tier of a key space (its keys of one length) as it will be after the restore.
type plannedSpace struct {
	row    *pb.Keyspace
	report *pb.RestoredKeyspace
	backed uint64         // number of positions that are used in the backup
	spares bool           // its skipped keys may stay unused
	spared []keyspace.Run // the skipped positions that do stay unused
	keeps  uint64         // if it is not 0, spared has this many of any free positions instead; see disaster.Cap

	// reached is the position below which the backup's cluster may have issued keys. It is only set for a
	// related backup (see related.go).
	reached uint64
}

// continueSpace returns the row of a tier (a key space's keys of one length) after the restore. It merges this
// cluster's row for the tier, `own`, with the backup's row, `backed`, which may be nil.
//
// The result is mostly a copy of the cluster's row. But its HighWaterMark (the number of the next new key) is the
// higher of the two rows' values, so that new keys begin after the keys of both the cluster and the backup. The keys
// in the leader's buffer will never be issued, so the result counts them as lost.
func (p *plan) continueSpace(own, backed *pb.Keyspace) *pb.Keyspace {
	row := proto.CloneOf(own)
	row.HighWaterMark = max(own.HighWaterMark, backed.GetHighWaterMark())
	if p.now.uses(cmdset.CoveredAliases) {
		// The burn limit depends on the two numbers below, so compute them such that neither falls while the
		// cluster keeps working. If the burn limit fell, the restore would have to discard its draft.
		row.Unused, row.Used = 0, max(own.Unused+own.Used, backed.GetUnused()+backed.GetUsed())
		row.FloorAliases = max(own.FloorAliases, burn.FloorAliases(backed))
	}

	raiseExclusions(row, backed)
	row.NextBurned = max(own.NextBurned, backed.GetNextBurned())
	row.Lost += row.Buffered
	row.Buffered = 0
	if own.ClaimFrom != "" || backed == nil || backed.ClaimFrom != "" {
		row.ClaimFrom = spacerow.ClaimStart(row) // the backup may contain aliases that were claimed neither there nor here
	}
	return row
}

// adoptSpace returns the new row of a key space of another cluster.
func (p *plan) adoptSpace(backed *pb.Keyspace) *pb.Keyspace {
	row := proto.CloneOf(backed)
	if p.now.uses(cmdset.CoveredAliases) {
		row.FloorAliases = burn.FloorAliases(backed)
	}
	row.Lost += row.Buffered
	row.Buffered, row.BufferTerm = 0, 0
	if _, isReported := p.now.rows.Get(store.ForeignKeys, reported.ID(row)); isReported {
		row.ClaimFrom = spacerow.ClaimStart(row) // the search ends by burning the reported keys
	}
	return row
}

// setBurnLimits decides how many keys the restore gives up, and records that in the plan. rows has one row for
// each tier (a key space's keys of one length). Each tier gets a burn limit: the restore marks all free keys below
// that position as used.
//
// The limit is chosen as follows:
//
//   - It is at least the tier's HighWaterMark, the position below which all known keys lie.
//   - In the tier with the longest keys, it is raised by a safety margin, because more keys may have been issued
//     without a record in the cluster or the backup.
//   - The admin can demand a still higher limit, called a floor.
//
// If the limit covers the whole tier and the key space can grow, setBurnLimits adds a tier with longer keys.
func (p *plan) setBurnLimits(rows []*pb.Keyspace, above burn.Margin) {
	p.nextKeyspace = max(p.now.state.NextKeyspace, p.backup.Header.NextKeyspace)
	if p.result.Disaster {
		p.suspended = disaster.Suspends(rows)
		above = above.Widened(true)
	}

	for i := 0; i < len(rows) && p.refused == nil; i++ {
		row := rows[i]
		size, known, limit := spacerow.Space(row).Size(), row.HighWaterMark, row.HighWaterMark
		reached := size
		var keptUnused uint64
		if before, last := spacerow.Offset(row, rows); last {
			var m burn.Margin
			base := p.marginBase(row, rows)
			reached, m = p.floors.Limit(base, rows, p.exclusions, above, p.jumps, cmdset.Of(p.now.state))
			if p.suspended[row.Name] {
				floorLimit := p.floors.FloorLimit(base, rows, p.exclusions, p.jumps)
				reached, keptUnused = disaster.Cap(row, p.keysToKeep(row), reached, floorLimit)
			}
			limit = max(reached, known)
			_, named := p.floors.Of(row.Name)
			if named && p.now.uses(cmdset.FloorsBeyondGrowth) {
				p.refused = p.floors.RefuseUnreachable(row, rows)
			}

			grown := limit >= size && keptUnused == 0 && p.growTo(row, &rows)
			if !named || !grown && !p.now.uses(cmdset.FloorsBeyondGrowth) { // a floor for all key spaces may use up one of them by mistake
				p.refused = p.floors.RefuseExhausting(row.Name, before+size)
			}
			if !grown && keptUnused == 0 && p.now.uses(cmdset.Recoveries) {
				burn.SpillOver(base, reached, m)
				row.NextBurned = max(row.NextBurned, base.NextBurned)
			}
		}

		s := p.addSpace(row, min(limit, size), known, size)
		s.keeps = keptUnused
		if p.related { // otherwise each backup that an admin tries would cost the last leader's jump
			s.spares, s.reached = p.now.job != nil && p.jumps && reached < known, reached
		}
	}
}

// keysToKeep returns how many free positions the last tier of a suspended key space keeps. If both the cluster
// and the backup have the tier, the side with fewer keys left decides.
func (p *plan) keysToKeep(row *pb.Keyspace) uint64 {
	own, backed := find(p.now.spaces, row.Id), find(p.backed, row.Id)
	if p.replacesSpaces() {
		own = nil
	}

	// If neither has the tier, the restore has added it.
	return min(disaster.KeysToKeep(cmp.Or(own, backed, row)), disaster.KeysToKeep(cmp.Or(backed, own, row)))
}

// growTo adds the row of the next tier to rows, if the key space can grow.
func (p *plan) growTo(row *pb.Keyspace, rows *[]*pb.Keyspace) bool {
	if !p.grow {
		return false
	}
	next, refused := burn.NextTier(row, *rows, p.exclusions)
	if refused != nil {
		return false
	}
	next.Id, next.CreatedAt = p.nextKeyspace, p.now.state.Clock
	p.nextKeyspace++
	*rows = append(*rows, next)
	return true
}

// addSpace adds a tier that is burned up to limit.
func (p *plan) addSpace(row *pb.Keyspace, limit, known, size uint64) *plannedSpace {
	row.HighWaterMark = limit
	row.Unused = 0
	row.Used = 0
	row.Returned = 0
	row.LeasedTo = limit
	row.Skipped, row.JumpTerm = 0, 0
	spacerow.EndSeal(row)
	report := &pb.RestoredKeyspace{Name: row.Name, HighWaterMark: limit, Margin: limit - known, Left: size - limit}
	if p.grow {
		report.Length = row.Length
	}

	s := &plannedSpace{row: row, report: report, backed: find(p.backed, row.Id).GetUsed()}
	p.spaces = append(p.spaces, s)
	p.result.Keyspaces = append(p.result.Keyspaces, report)
	return s
}

// count fills in the counters of the tier's row and report. used is the number of positions in the draft's
// used_keys. That number still includes the spared positions, which the restore frees again (see spare.go).
func (s *plannedSpace) count(used uint64) {
	s.row.Unused = schema.CountPositions(s.spared)
	s.row.Skipped = s.row.Unused
	s.row.Used = used - s.row.Unused
	s.report.Burned = s.row.Used - s.backed
	s.report.Left = spacerow.Space(s.row).Size() - s.row.HighWaterMark + s.row.Unused

	// The restore reports a HighWaterMark to the admin, and promises that no key below this position will be issued.
	// After restoring the backup of a lost cluster, the admin can thus check that none of that cluster's keys will be
	// issued again.
	//
	// Normally, the report just has the row's HighWaterMark. But the restore may leave some lower positions free
	// (s.spared). In two cases, report the first free position instead, to keep the promise: if the backup is from
	// another cluster with the same key spaces (see related.go), and if the key space is suspended and keeps some
	// free keys (s.keeps).
	s.report.HighWaterMark = s.row.HighWaterMark
	if (s.reached > 0 || s.keeps > 0) && len(s.spared) > 0 {
		s.report.HighWaterMark = s.spared[0].From
	}
}

// finishKeyspaces writes the rows of the key spaces.
func (e *edit) finishKeyspaces(t store.Table) {
	e.finishTallies()
	isSeen := map[string]bool{}
	for _, s := range e.spaces {
		if name := s.row.Name; e.suspended[name] && !isSeen[name] {
			s.row.Suspension = disaster.ID(e.now.tx)
			isSeen[name] = true
		}
		e.put(t, schema.SpaceKey(s.row.Id), s.row)
	}
}
