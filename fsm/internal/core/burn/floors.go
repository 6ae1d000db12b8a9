package burn

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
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

// Of returns the floor of a key space. named is true if the admin has given the floor for this key
// space alone, as in --floor NAME=POSITION. Otherwise the floor is Others, which all remaining key
// spaces share.
func (f Floors) Of(space string) (floor uint64, named bool) {
	for _, own := range f.Named {
		if own.Keyspace == space {
			return own.Position, true
		}
	}
	return f.Others, false
}

// IsAuto reports whether the floor of a key space is automatic.
func (f Floors) IsAuto(space string) bool {
	_, named := f.Of(space)
	return f.Auto && !named
}

// Missing returns a key space for which the admin has given no floor, or nil if each has one.
// --floor auto counts as a floor, and so does --floor NAME=0. A restore uses it when it cannot know
// which keys were issued after the backup.
func (f Floors) Missing(rows []*pb.Keyspace) *pb.Keyspace {
	for _, row := range rows {
		floor, named := f.Of(row.Name)
		if floor == 0 && !named && !f.Auto {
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
	for _, own := range f.Named {
		if !known[own.Keyspace] {
			return own.Keyspace
		}
	}
	return ""
}

// RefuseExhausting refuses a floor that leaves no keys in a key space of this size. It allows a
// floor that equals the size if the admin has given it for this key space by name, because that is
// deliberate.
func (f Floors) RefuseExhausting(space string, size uint64) *pb.Result {
	floor, named := f.Of(space)
	if floor < size || named && floor == size {
		return nil
	}
	return refusal.New(pb.Code_RESTORE_REFUSED,
		"the floor %d leaves nothing of key space %q, which has %d positions", floor, space, size)
}

// RefuseUnreachable refuses a key space's floor if it is higher than the key space can reach at any
// length: it is a mistake and would burn all keys. last is the row of the key space's last
// length.
func (f Floors) RefuseUnreachable(last *pb.Keyspace, all []*pb.Keyspace) *pb.Result {
	floor, _ := f.Of(last.Name)
	inShorterTiers, _ := spacerow.Offset(last, all)

	// Add lengths until their positions reach the floor.
	positions := inShorterTiers + spacerow.Space(last).Size()
	for longest := last; positions < floor; {
		// Ignore the row's setting Grow, because a log entry that is lost may have turned it on.
		growing := proto.CloneOf(longest)
		growing.Grow = proto.Bool(true)

		next, refused := NextTier(growing, all, nil)
		if refused != nil {
			return refusal.New(pb.Code_RESTORE_REFUSED,
				"the floor %d is above all %d positions that key space %q can have, at any length",
				floor, positions, last.Name)
		}

		positions += spacerow.Space(next).Size()
		longest = next
	}
	return nil
}

// RefuseTooHigh checks the floors of all key spaces, and refuses the first that would leave no
// keys. version is the cluster's version of the command set.
//
// Burning cannot be undone, so this catches an admin's mistake beforehand.
func (f Floors) RefuseTooHigh(rows []*pb.Keyspace, version uint32) *pb.Result {
	if version >= cmdset.CoveredAliases {
		// refuseTooHighFor adds the aliases in these copies to each floor (see AboveAliases). Older
		// command sets add none.
		rows = WithFloorAliases(rows...)
	}

	for _, row := range rows {
		if _, isLast := spacerow.Offset(row, rows); !isLast {
			continue
		}
		if refused := f.refuseTooHighFor(row, rows, version); refused != nil {
			return refused
		}
	}
	return nil
}

// refuseTooHighFor is RefuseTooHigh for one key space. last is the row of its last length. A floor
// that the admin has given for this key space by name may rely on growth. The shared floor, Others,
// must leave keys in the lengths that exist.
func (f Floors) refuseTooHighFor(last *pb.Keyspace, rows []*pb.Keyspace, version uint32) *pb.Result {
	floor, named := f.Of(last.Name)
	canGrow := spacerow.RefuseGrowth(last, rows) == nil

	// An admin who names the key space may mean a position in a length that does not exist yet.
	// Command sets before FloorsBeyondGrowth accept that only if the key space can grow.
	if named && version >= cmdset.FloorsBeyondGrowth {
		return f.RefuseUnreachable(last, rows)
	}
	if named && canGrow {
		return nil
	}

	inShorterTiers, _ := spacerow.Offset(last, rows)
	size := inShorterTiers + spacerow.Space(last).Size()
	if refused := f.RefuseExhausting(last.Name, size); refused != nil {
		refused.Detail += adviseOwnFloor(last.Name, floor, size, version)
		return refused
	}

	// The floor itself leaves keys, but Mark burns more: it adds the positions that leases may have
	// passed over because of aliases and jumps. The sum can only use up a key space that cannot
	// grow, and only if the floor lies in its last length. Command sets before Jumps skip this
	// check.
	raised := AboveAliases(floor, last.Name, rows)
	if canGrow || version < cmdset.Jumps || raised <= inShorterTiers {
		return nil
	}
	if inShorterTiers+AboveJumps(raised-inShorterTiers, last) >= size {
		return refusal.New(pb.Code_RESTORE_REFUSED,
			"the floor %d, plus the positions that leaders may have skipped, leaves nothing of key space %q; "+
				"if it has come so far, say so: --floor %s=%d",
			floor, last.Name, last.Name, floor)
	}
	return nil
}

// adviseOwnFloor returns the advice to append when a floor is refused because it exhausts a key
// space of this size: how to name a floor for that key space alone.
func adviseOwnFloor(space string, floor, size uint64, version uint32) string {
	if version >= cmdset.FloorsBeyondGrowth {
		// The key space may have grown since the backup.
		return fmt.Sprintf("; if it has come so far, at any length, say so: --floor %s=%d", space, floor)
	}
	return fmt.Sprintf("; give it one of its own, --floor %s=POSITION, up to %d, which burns all of it", space, size)
}

// RefuseIncomplete returns a refusal if a key space of a backup has no floor, or if a floor names
// an unknown key space. A restore needs floors when this cluster cannot know which keys were issued
// after the backup. isAhead says that this cluster has made the backup, but has since lost log
// entries that the backup includes.
func (f Floors) RefuseIncomplete(backup *pb.BackupHeader, state *pb.ClusterState, isAhead bool) *pb.Result {
	// A backup that is ahead is of this cluster. A floor may then name a key space that was
	// created after the backup.
	unknown := f.Unknown(backup.Keyspaces)
	if unknown != "" && !isAhead {
		return RefuseUnknown(unknown)
	}

	missing := f.Missing(backup.Keyspaces)
	if missing == nil {
		return nil
	}

	var text string
	if isAhead {
		text = fmt.Sprintf("it was made at log index %d of a part of the log that this cluster has lost, "+
			"and how many keys were issued afterwards is unknown here; ", backup.Index)
	} else {
		text = fmt.Sprintf("it is of cluster %s at log index %d, this is cluster %s, "+
			"and how many keys that one issued afterwards is unknown here; ",
			backup.ClusterId, backup.Index, state.ClusterId)
	}

	text += adviseFloors(backup.Keyspaces, cmdset.Of(state))
	if len(f.Named) > 0 {
		text += fmt.Sprintf("; %q has none", missing.Name)
	}
	return refusal.New(pb.Code_RESTORE_REFUSED, "%s", text)
}

// adviseFloors tells an admin how to choose floors for a backup that has these key spaces.
func adviseFloors(rows []*pb.Keyspace, version uint32) string {
	text := "name a floor, the position that no key it may have issued lies above:"
	if version >= cmdset.AutoFloors {
		text = "use --floor auto, or name a floor, the number of positions then plus the keys issued since:"
	}

	for _, row := range rows {
		if inShorterTiers, isLast := spacerow.Offset(row, rows); isLast {
			generated := inShorterTiers + row.HighWaterMark
			text += fmt.Sprintf(" %q had generated %d positions then,", row.Name, generated)
		}
	}
	return fmt.Sprintf("%s and at least %d more are burned", text, AdoptedKeys)
}

// RefuseUnknown refuses a floor for a key space that does not exist.
func RefuseUnknown(name string) *pb.Result {
	return refusal.New(pb.Code_RESTORE_REFUSED, "a floor is named for key space %q, which there is not", name)
}

// Limit returns the position below which a restore or recovery must burn row: its high-water mark
// plus the margin, or its floor if that is higher. The margin is a number of extra positions, for
// keys that may have been issued although this cluster's log does not show them. row is the last
// length of a key space, and the position may lie beyond its end.
//
// Mark also returns the margin that it has used. That can be much wider if the admin has chosen
// --floor auto instead of a number. leasesJump says whether the lost leaders may have jumped.
//
// rows are those of all key spaces. From command set CoveredAliases on, they must have their
// [FloorAliases] set.
func (f Floors) Limit(row *pb.Keyspace, rows []*pb.Keyspace, excluded Excluded, margin Margin, leasesJump bool, version uint32) (uint64, Margin) {
	isAuto := f.IsAuto(row.Name)
	if isAuto {
		margin = margin.Widened(isAuto).WithJumps(leasesJump)
	}

	// The margin counts from the high-water mark. Aliases can occupy positions above it, and leases
	// that this log lacks may have passed over those, so the mark rises by their number. OwnMargin
	// means that there are no such leases, neither in lost entries nor in another cluster.
	limit := row.HighWaterMark + margin.For(row, version)
	if version >= cmdset.CoveredAliases && margin != OwnMargin() {
		limit += spacerow.ClaimedAhead(row)
	}

	// The floor counts from the start of the shortest length. The admin has only counted issued
	// keys, so add the positions that leases may have passed over because of aliases and jumps.
	floor, _ := f.Of(row.Name)
	floor = AboveAliases(floor, row.Name, rows)
	inShorterTiers, _ := spacerow.Offset(row, rows)
	if floor > inShorterTiers {
		floorInRow := floor - inShorterTiers
		if leasesJump {
			floorInRow = AboveJumps(floorInRow, row)
		}
		limit = max(limit, floorInRow)
	}

	// An admin has accepted the estimate, so the exact count of excluded keys only raises it.
	estimate := aboveExclusions(limit, row, rows)
	exact := excluded.pass(keyspace.Run{From: row.HighWaterMark, To: limit}, row, rows)
	return max(estimate, exact), margin
}
