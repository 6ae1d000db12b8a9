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

// A tier is the keys of one length in a key space. The high-water mark is the first position that is not
// generated yet.

// Floors are the floors that an admin gives to a restore or a recovery. A floor is a position below which no
// more keys may be issued. Package fsm has the public form of this type.
type Floors struct {
	Others uint64 // for key spaces without a floor of their own; 0 if unset
	Named  []*pb.Floor
	Auto   bool // use a wide margin instead of Others
}

// Of returns the floor of a key space. If the admin gave a floor for this key space by name (--floor
// NAME=POSITION), named is true. Otherwise Of returns Others, the floor for all remaining key spaces.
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

// Missing returns the row of a key space that has no floor, or nil if every key space has a floor. Both
// --floor auto and --floor NAME=0 count as a floor. A restore requires floors when it cannot know which keys
// were issued after the backup.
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

// RefuseExhausting refuses a floor that would burn all size positions of a key space. There is one exception:
// an admin can burn the whole key space on purpose, with --floor NAME=POSITION and a position of exactly
// size.
func (f Floors) RefuseExhausting(space string, size uint64) *pb.Result {
	floor, named := f.Of(space)
	if floor < size || named && floor == size {
		return nil
	}
	return refusal.New(pb.Code_RESTORE_REFUSED,
		"the floor %d leaves nothing of key space %q, which has %d positions", floor, space, size)
}

// RefuseUnreachable refuses a floor that lies beyond all positions that a key space could ever have, even if
// it grew to its maximum key length. Such a floor must be a mistake, and would burn all keys. last is the row
// of the key space's last tier, and all has the rows of all key spaces.
func (f Floors) RefuseUnreachable(last *pb.Keyspace, all []*pb.Keyspace) *pb.Result {
	floor, _ := f.Of(last.Name)
	inShorterTiers, _ := spacerow.Offset(last, all)

	// Add tiers until their positions reach the floor.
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

// RefuseTooHigh returns a refusal for the first key space whose floor would leave no keys, or nil. A burn
// cannot be undone, so this check catches an admin's mistake beforehand. version is the cluster's command
// set.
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

// refuseTooHighFor is RefuseTooHigh for the key space whose last tier has the row last. A floor that names
// this key space may lie in a tier that does not exist yet. The shared floor, Others, must leave some keys in
// the existing tiers.
func (f Floors) refuseTooHighFor(last *pb.Keyspace, rows []*pb.Keyspace, version uint32) *pb.Result {
	floor, named := f.Of(last.Name)
	canGrow := spacerow.RefuseGrowth(last, rows) == nil

	// An admin who names the key space may mean a position in a tier that does not exist yet.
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

	// The floor itself leaves keys, but Limit raises the floor to allow for aliases and jumps. Check that the
	// raised floor leaves keys too. That matters only if the key space cannot grow and the floor lies in its
	// last tier. Command sets before Jumps skip this check.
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

// RefuseIncomplete checks the floors for a restore that cannot know which keys were issued after the backup.
// It returns a refusal if a key space of the backup has no floor, or if a floor names an unknown key space.
//
// If the backup comes from another cluster, isAhead is false. If this cluster made the backup, but later lost
// log entries that the backup includes, isAhead is true.
func (f Floors) RefuseIncomplete(backup *pb.BackupHeader, state *pb.ClusterState, isAhead bool) *pb.Result {
	// If isAhead is set, this cluster made the backup. A floor may then name a key space that was created
	// after the backup.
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

// Limit returns the burn limit of a restore or a recovery: the position below which all free keys must be
// burned. The limit is row's high-water mark plus the margin, or the admin's floor if that is higher. row
// must be the last tier of its key space, and the limit may lie beyond the end of that tier.
//
// Limit also returns the margin that it used. That is the given margin, or a much wider one if the admin
// chose --floor auto.
//
// Set leasesJump if the lost leaders may have skipped positions (see package jump). rows has the rows of all
// key spaces. From command set CoveredAliases on, their field FloorAliases must be up to date (see
// [WithFloorAliases]).
func (f Floors) Limit(row *pb.Keyspace, rows []*pb.Keyspace, excluded Excluded, margin Margin, leasesJump bool, version uint32) (uint64, Margin) {
	isAuto := f.IsAuto(row.Name)
	if isAuto {
		margin = margin.Widened(isAuto).WithJumps(leasesJump)
	}

	// The margin counts from the high-water mark. Lost leases may have stepped over the aliases above it, so
	// add one position for each alias. OwnMargin needs no addition, because it applies only if this log knows
	// all leases.
	limit := row.HighWaterMark + margin.For(row, version)
	if version >= cmdset.CoveredAliases && margin != OwnMargin() {
		limit += spacerow.ClaimedAhead(row)
	}

	// The floor counts from the start of the shortest tier. The admin has only counted issued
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

	// Lost leases also passed over excluded keys. Use the higher of the estimated and the exact allowance,
	// because the admin has accepted the estimate.
	estimate := aboveExclusions(limit, row, rows)
	exact := excluded.pass(keyspace.Run{From: row.HighWaterMark, To: limit}, row, rows)
	return max(estimate, exact), margin
}
