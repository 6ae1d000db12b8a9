package fsm

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// restoredSpace is a key space in its state after the restore.
type restoredSpace struct {
	row    *pb.Keyspace
	report *pb.RestoredKeyspace
	backed uint64         // number of positions that are used in the backup
	spares bool           // its skipped keys may stay unused
	spared []keyspace.Run // those that do
}

// plan decides whether a backup with these key spaces may be restored, and up to which position each key
// space is burned. If the backup may not be restored, plan sets r.refused.
func (r *restoration) plan(backup []*pb.Keyspace) {
	own, header := r.now.state.ClusterId, r.backup.header
	r.result.Adopted = header.ClusterId != own || !r.now.hasSpaces(backup)
	r.ahead = !r.result.Adopted && r.now.isBehind(header)
	above := burn.OwnMargin()
	if r.ahead {
		above = burn.AdoptedMargin(true).WithJumps(r.jumps)
	}
	switch {
	case header.Version > cmdset.Of(r.now.state):
		r.refused = tooNew(header, cmdset.Of(r.now.state))
	case r.ahead && r.floors.Missing(backup) != nil:
		r.refused = r.floors.RefuseIncomplete(header, r.now.state, true)
	case !r.result.Adopted:
		rows := slices.Clone(r.now.spaces)
		for i, own := range rows {
			rows[i] = continued(own, find(backup, own.Id))
		}
		r.burn(rows, above)
		for i, s := range r.spaces[:min(len(r.spaces), len(r.now.spaces))] {
			s.spares = r.maySpare(r.now.spaces[i], find(backup, s.row.Id))
		}
		if name := r.floors.Unknown(rows); name != "" {
			r.refused = burn.RefuseUnknown(name)
		}
	case r.floors.Missing(backup) != nil || r.floors.Unknown(backup) != "":
		r.refused = r.floors.RefuseIncomplete(header, r.now.state, false)
	case !r.now.pristine():
		r.refused = refusal.New(pb.Code_RESTORE_REFUSED, "it has the key spaces of cluster %s, but this cluster has issued keys of its own; form a new cluster for it", header.ClusterId)
	default:
		rows := make([]*pb.Keyspace, len(backup))
		for i, row := range backup {
			rows[i] = adopted(row)
		}
		r.burn(rows, burn.AdoptedMargin(r.grow).WithJumps(r.jumps))
	}
}

// continued returns the new row of a key space of this cluster, with the higher of the two high-water marks.
// Keys that remain in a leader's buffer are lost.
func continued(own, backup *pb.Keyspace) *pb.Keyspace {
	row := proto.CloneOf(own)
	row.HighWaterMark = max(own.HighWaterMark, backup.GetHighWaterMark())
	row.NextBurned = max(own.NextBurned, backup.GetNextBurned())
	row.Lost += row.Buffered
	row.Buffered = 0
	if own.ClaimFrom != "" || backup == nil || backup.ClaimFrom != "" {
		row.ClaimFrom = spacerow.ClaimStart(row) // the backup may contain aliases that were claimed neither there nor here
	}
	return row
}

func adopted(backup *pb.Keyspace) *pb.Keyspace {
	row := proto.CloneOf(backup)
	row.Lost += row.Buffered
	row.Buffered, row.BufferTerm = 0, 0
	return row
}

// burn adds the key spaces to the restoration. It burns each up to its known high-water mark plus margin, or
// up to its floor if that is higher. If that uses up a key space, burn adds its next length.
func (r *restoration) burn(rows []*pb.Keyspace, above burn.Margin) {
	r.nextKeyspace = max(r.now.state.NextKeyspace, r.backup.header.NextKeyspace)
	for i := 0; i < len(rows) && r.refused == nil; i++ {
		row := rows[i]
		size, known, mark := spacerow.Space(row).Size(), row.HighWaterMark, row.HighWaterMark
		if before, last := spacerow.Place(row, rows); last {
			var m burn.Margin
			mark, m = r.floors.Mark(row, before, above, r.jumps)
			_, named := r.floors.Of(row.Name)
			if named && r.now.uses(cmdset.FloorsBeyondGrowth) {
				r.refused = r.floors.RefuseUnreachable(row, rows)
			}
			grown := mark >= size && r.growTo(row, &rows)
			if !named || !grown && !r.now.uses(cmdset.FloorsBeyondGrowth) { // a floor for all key spaces may use up one of them by mistake
				r.refused = r.floors.RefuseExhausting(row.Name, before+size)
			}
			if !grown && r.now.uses(cmdset.Recoveries) {
				burn.SpillOver(row, mark, m)
			}
		}
		r.add(row, min(mark, size), known, size)
	}
}

// growTo adds the row of the next length to rows, if the key space can grow.
func (r *restoration) growTo(row *pb.Keyspace, rows *[]*pb.Keyspace) bool {
	if !r.grow {
		return false
	}
	next, refused := burn.NextLength(row, *rows)
	if refused != nil {
		return false
	}
	next.Id, next.CreatedAt = r.nextKeyspace, r.now.state.Clock
	r.nextKeyspace++
	*rows = append(*rows, next)
	return true
}

// add adds a key space that is burned up to mark.
func (r *restoration) add(row *pb.Keyspace, mark, known, size uint64) {
	row.HighWaterMark = mark
	row.Unused, row.Used, row.Returned, row.LeasedTo = 0, 0, 0, mark
	row.Skipped, row.JumpTerm = 0, 0
	spacerow.EndSeal(row)
	report := &pb.RestoredKeyspace{Name: row.Name, HighWaterMark: mark, Margin: mark - known, Left: size - mark}
	if r.grow {
		report.Length = row.Length
	}
	r.spaces = append(r.spaces, &restoredSpace{row: row, report: report})
	r.result.Keyspaces = append(r.result.Keyspaces, report)
}

func find(rows []*pb.Keyspace, id uint32) *pb.Keyspace {
	for _, row := range rows {
		if row.Id == id {
			return row
		}
	}
	return nil
}
