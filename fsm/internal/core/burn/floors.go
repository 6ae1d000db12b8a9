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

// Missing returns the row of a key space for which the admin gave no floor, or nil if there is none. A floor
// tells a restore up to which position it must burn keys, and is required when the restore cannot know which
// keys were issued after the backup. Both --floor auto and --floor NAME=0 count as giving a floor.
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

// RefuseExhausting returns a refusal if the admin's floor would leave a key space without keys, and otherwise
// nil. All positions below the floor get burned, and size is the number of positions in the key space.
//
// An admin can still burn a whole key space on purpose, by naming it with a floor of exactly size (--floor
// NAME=SIZE).
func (f Floors) RefuseExhausting(space string, size uint64) *pb.Result {
	floor, named := f.Of(space)
	if floor < size || named && floor == size {
		return nil
	}
	return refusal.New(pb.Code_RESTORE_REFUSED,
		"the floor %d leaves nothing of key space %q, which has %d positions", floor, space, size)
}

// RefuseUnreachable returns a refusal if the admin's floor is higher than any position that the key space
// could ever have, even at its maximum key length. All positions below a floor get burned, so such a floor
// must be a mistake. last is the key space's row for its longest keys, and all has the rows of all key
// spaces.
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

// RefuseTooHigh returns a refusal if the admin's floors would burn all keys of some key space, and otherwise
// nil. Burning cannot be undone, so this check catches a mistyped floor beforehand. version is the cluster's
// command set (the version of its log commands).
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

// refuseTooHighFor returns a refusal if the admin's floor would burn all keys of one key space. last is that
// key space's row for its longest keys.
//
// A floor that names the key space (--floor NAME=POSITION) may reach into key lengths that the key space does
// not have yet. A floor for all key spaces must leave some keys at the existing lengths.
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

	// The floor as given leaves some keys. But the burn goes further, to cover the positions that leases
	// skipped (aliases, and the random jumps of new leaders). So check that the raised floor still leaves
	// keys. This matters only if the key space cannot grow and the floor lies among its longest keys.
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

// RefuseIncomplete refuses a restore unless the admin gave a floor for every key space in the backup. The
// restore burns all keys below the floor. It needs floors when it cannot know which keys were issued after
// the backup, because it could otherwise issue those keys again.
//
// That happens in two cases. Set isAhead if the backup is this cluster's own, but contains log entries that
// the cluster has since lost. Leave isAhead false if the backup comes from another cluster.
func (f Floors) RefuseIncomplete(backup *pb.BackupHeader, state *pb.ClusterState, isAhead bool) *pb.Result {
	// Refuse a floor that names a key space which the backup lacks. But if the backup is this cluster's own
	// (isAhead), the key space may have been created after the backup.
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

// Limit returns the position below which a restore or a recovery must burn all free keys, so that no key is
// issued twice. It takes the higher of two positions: the end of the generated positions plus the safety
// margin, and the floor that the admin gave. It also allows for the positions that leases skip, such as
// excluded keys. The second result is the margin that was used, which is much wider than the given one with
// --floor auto.
//
// The arguments are:
//
//   - row, the key space's row for its longest keys. The limit may lie beyond that row's last position.
//   - rows, the rows of all key spaces. If version is at least cmdset.CoveredAliases, their FloorAliases
//     field must be up to date ([WithFloorAliases] updates it).
//   - leasesJump, true if the leaders whose log entries were lost may have skipped ahead by a random
//     distance.
func (f Floors) Limit(row *pb.Keyspace, rows []*pb.Keyspace, excluded Excluded, margin Margin, leasesJump bool, version uint32) (uint64, Margin) {
	isAuto := f.IsAuto(row.Name)
	if isAuto {
		margin = margin.Widened(isAuto).WithJumps(leasesJump)
	}

	// Add the safety margin to the end of the generated positions. Leases in lost log entries may have
	// reached further, because they skip aliases (keys that users chose themselves). So also add one position
	// for each alias beyond that end. OwnMargin means that no entries were lost, so it needs no addition.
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
