package burn

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Floors are the positions below which the operator forbids new keys. Package fsm has the
// public form of this type.
type Floors struct {
	Others uint64 // for key spaces without a floor of their own; 0 if unset
	Named  []*pb.Floor
	Auto   bool // use a wide margin instead of Others
}

// Of returns the floor of a key space, and whether it comes from Named.
func (f Floors) Of(space string) (floor uint64, named bool) {
	for _, n := range f.Named {
		if n.Keyspace == space {
			return n.Position, true
		}
	}
	return f.Others, false
}

// IsAuto reports whether the floor of a key space is automatic.
func (f Floors) IsAuto(space string) bool {
	_, named := f.Of(space)
	return f.Auto && !named
}

// Missing returns a key space without a floor, or nil if each has one.
func (f Floors) Missing(rows []*pb.Keyspace) *pb.Keyspace {
	for _, row := range rows {
		if floor, named := f.Of(row.Name); floor == 0 && !named && !f.Auto {
			return row
		}
	}
	return nil
}

// Unknown returns a name in Named that no key space has, or "". A misspelled name would leave
// the intended key space without its floor.
func (f Floors) Unknown(rows []*pb.Keyspace) string {
	known := map[string]bool{}
	for _, row := range rows {
		known[row.Name] = true
	}
	for _, n := range f.Named {
		if !known[n.Keyspace] {
			return n.Keyspace
		}
	}
	return ""
}

// RefuseExhausting refuses a floor that leaves no keys in a key space of this size. It allows a
// named floor that equals the size, because that is deliberate.
func (f Floors) RefuseExhausting(space string, size uint64) *pb.Result {
	floor, named := f.Of(space)
	if floor < size || named && floor == size {
		return nil
	}
	return refusal.New(pb.Code_RESTORE_REFUSED, "the floor %d leaves nothing of key space %q, which has %d positions", floor, space, size)
}

// RefuseUnreachable refuses a floor that is higher than a named key space can reach at any
// length: it is a mistake and would burn all keys. last is the row of the key space's last
// length.
func (f Floors) RefuseUnreachable(last *pb.Keyspace, all []*pb.Keyspace) *pb.Result {
	floor, _ := f.Of(last.Name)
	before, _ := spacerow.Offset(last, all)
	reach, longest, grow := before+spacerow.Space(last).Size(), last, true
	for floor > reach {
		growing := proto.CloneOf(longest)
		growing.Grow = &grow // a lost entry may have allowed growth
		next, refused := NextLength(growing, all)
		if refused != nil {
			return refusal.New(pb.Code_RESTORE_REFUSED, "the floor %d is above all %d positions that key space %q can have, at any length", floor, reach, last.Name)
		}
		reach, longest = reach+spacerow.Space(next).Size(), next
	}

	return nil
}

// RefuseTooHigh checks the floors of all key spaces, and refuses the first that would leave no
// keys. version is the cluster's version of the command set.
func (f Floors) RefuseTooHigh(rows []*pb.Keyspace, version uint32) *pb.Result {
	if version >= cmdset.CoveredAliases {
		rows = WithFloorAliases(rows...)
	}

	for _, row := range rows {
		before, last := spacerow.Offset(row, rows)
		_, named := f.Of(row.Name)
		if last && named && version >= cmdset.FloorsBeyondGrowth {
			if refused := f.RefuseUnreachable(row, rows); refused != nil {
				return refused
			}
			continue
		}

		if !last || named && spacerow.RefuseGrowth(row, rows) == nil {
			continue
		}

		size := before + spacerow.Space(row).Size()
		if refused := f.RefuseExhausting(row.Name, size); refused != nil {
			if version >= cmdset.FloorsBeyondGrowth { // the key space may have grown since the backup
				floor, _ := f.Of(row.Name)
				refused.Detail += fmt.Sprintf("; if it has come so far, at any length, say so: --floor %s=%d", row.Name, floor)
			} else {
				refused.Detail += fmt.Sprintf("; give it one of its own, --floor %s=POSITION, up to %d, which burns all of it", row.Name, size)
			}
			return refused
		}

		floor, _ := f.Of(row.Name)
		raised := AboveAliases(floor, row.Name, rows)
		if version >= cmdset.Jumps &&
			raised > before &&
			before+AboveJumps(raised-before, row) >= size &&
			spacerow.RefuseGrowth(row, rows) != nil {
			return refusal.New(pb.Code_RESTORE_REFUSED,
				"the floor %d, plus the positions that leaders may have skipped, leaves nothing of key space %q; if it has come so far, say so: --floor %s=%d",
				floor, row.Name, row.Name, floor)
		}
	}

	return nil
}

// RefuseIncomplete returns a refusal if a key space of a backup has no floor, or if a floor
// names an unknown key space. A restore needs floors when this cluster cannot know which keys
// were issued after the backup. ahead says that the backup comes from entries that this cluster
// has lost.
func (f Floors) RefuseIncomplete(h *pb.BackupHeader, state *pb.ClusterState, ahead bool) *pb.Result {
	if name := f.Unknown(h.Keyspaces); name != "" && !ahead { // if ahead, the key space may have been created after the backup
		return RefuseUnknown(name)
	}

	missing := f.Missing(h.Keyspaces)
	if missing == nil {
		return nil
	}

	text := fmt.Sprintf("it is of cluster %s at log index %d, this is cluster %s, and how many keys that one issued afterwards is unknown here; ", h.ClusterId, h.Index, state.ClusterId)
	if ahead {
		text = fmt.Sprintf("it was made at log index %d of a part of the log that this cluster has lost, and how many keys were issued afterwards is unknown here; ", h.Index)
	}

	if cmdset.Of(state) >= cmdset.AutoFloors {
		text += "use --floor auto, or name a floor, the number of positions then plus the keys issued since:"
	} else {
		text += "name a floor, the position that no key it may have issued lies above:"
	}

	for _, s := range h.Keyspaces {
		if before, last := spacerow.Offset(s, h.Keyspaces); last {
			text += fmt.Sprintf(" %q had generated %d positions then,", s.Name, before+s.HighWaterMark)
		}
	}

	text = fmt.Sprintf("%s and at least %d more are burned", text, AdoptedKeys)
	if len(f.Named) > 0 {
		text += fmt.Sprintf("; %q has none", missing.Name)
	}
	return refusal.New(pb.Code_RESTORE_REFUSED, "%s", text)
}

// RefuseUnknown refuses a floor for a key space that does not exist.
func RefuseUnknown(name string) *pb.Result {
	return refusal.New(pb.Code_RESTORE_REFUSED, "a floor is named for key space %q, which there is not", name)
}

// Mark returns the position up to which row is burned, and the margin that it has used. row is
// the last length of a key space, and the position may lie beyond its end. jumps says whether
// leases jump.
//
// rows are those of all key spaces. From version cmdset.CoveredAliases on, they must have their
// [FloorAliases] set.
func (f Floors) Mark(row *pb.Keyspace, rows []*pb.Keyspace, m Margin, jumps bool, version uint32) (uint64, Margin) {
	if f.IsAuto(row.Name) {
		m = m.Widened(true).WithJumps(jumps)
	}

	mark := row.HighWaterMark + m.Of(spacerow.Space(row).Size())
	if version >= cmdset.CoveredAliases && m != OwnMargin() {
		mark += spacerow.ClaimedAhead(row)
	}

	before, _ := spacerow.Offset(row, rows)
	floor, _ := f.Of(row.Name)
	if floor = AboveAliases(floor, row.Name, rows); floor > before && jumps {
		mark = max(mark, AboveJumps(floor-before, row))
	} else if floor > before {
		mark = max(mark, floor-before)
	}
	return aboveExclusions(mark, row, rows), m
}
