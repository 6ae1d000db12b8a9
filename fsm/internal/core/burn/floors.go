package burn

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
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

// Missing returns the row of a key space for which the admin gave no floor, or nil if every key space has
// one. A floor is a key number below which kgs never issues a key again. A restore requires floors when it
// cannot know which keys were issued after the backup. Both --floor auto and --floor NAME=0 count as giving a
// floor.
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

// RefuseExhausting keeps an admin from using up a whole key space by mistake. The admin can give a floor, a
// key number below which kgs never issues a key again. RefuseExhausting returns a refusal if the floor is at
// least size, the number of keys in the key space. Otherwise it returns nil.
//
// As an exception, --floor NAME=SIZE with the exact size is accepted, so that an admin can use up a key space
// on purpose.
func (f Floors) RefuseExhausting(space string, size uint64) *pb.Result {
	floor, named := f.Of(space)
	if floor < size || named && floor == size {
		return nil
	}
	return refusal.New(pb.Code_RESTORE_REFUSED,
		"the floor %d leaves nothing of key space %q, which has %d positions", floor, space, size)
}

// RefuseUnreachable catches a mistyped floor, the key number below which an admin wants no more keys to be
// issued. It returns a refusal if the floor exceeds the number of keys that the key space could ever have,
// even if it grew to its maximum key length.
//
// A key space has one row for each key length. last is the row with the longest keys, and all has the rows of
// all key spaces.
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

// RefuseTooHigh catches a mistyped floor before it does permanent harm. A floor is a key number, given by an
// admin, below which kgs never issues a key again. RefuseTooHigh returns a refusal if a floor is so high that it
// would use up a key space by mistake, and otherwise nil.
//
// version is the cluster's command set (the version of its log commands), on which the exact rules depend.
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

// refuseTooHighFor checks one key space for a mistyped floor, the key number below which an admin wants no
// more keys to be issued. It returns a refusal if the floor is too high. last is the key space's row with the
// longest keys.
//
// For example, an admin restores a backup in which the key space "orders" has 1 million keys, and may grow to
// longer keys:
//
//   - The option --floor 2000000 is refused. It applies to all key spaces, and the admin may have overlooked that
//     it uses up "orders".
//   - The option --floor orders=2000000 is accepted. The admin clearly means "orders", which may have grown and
//     issued longer keys after the backup was made.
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

	// The floor itself fits within the key space. But a restore or a recovery will raise it, to allow for the keys
	// that kgs may have skipped: aliases, and up to 5 % of the key space that new leaders skip at random. So in a
	// key space of a million keys, a floor of 960,000 becomes at least 1,010,000. Refuse a floor that would then
	// leave no keys, unless the key space can grow to longer keys.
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

// RefuseIncomplete refuses a restore unless the admin gave a floor for every key space in the backup. A floor
// is a key number below which kgs never issues a key again. Call RefuseIncomplete when the cluster cannot
// know which keys were issued after the backup: without floors, it could issue those keys twice.
//
// Set isAhead if the backup is this cluster's own, but contains log entries that the cluster has since lost.
// Leave isAhead false if the backup comes from another cluster.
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

// Limit returns the burn limit of a key space. A restore or a recovery must discard all free keys whose number is
// below that limit, because callers may have received them. The limit is the number of keys generated so far plus a
// safety margin, or the admin's own figure (the floor) if that is higher. The limit is also raised to allow for
// skipped keys, such as excluded (banned) ones.
//
// The second result is the margin that Limit used. It is normally the argument margin, but is much wider if the
// admin chose --floor auto.
//
// row is the row of the key space's last tier, which has the longest keys. The limit is a key number in that
// tier, and may exceed the tier's size. rows has the rows of all key spaces. If version is at least
// cmdset.CoveredAliases, the caller must first update the alias counts in row and rows (see [WithFloorAliases]).
//
// Set leasesJump if this cluster lacks log entries in which a leader may have skipped keys at random (package
// jump).
func (f Floors) Limit(row *pb.Keyspace, rows []*pb.Keyspace, excluded Excluded, margin Margin, leasesJump bool, version uint32) (uint64, Margin) {
	isAuto := f.IsAuto(row.Name)
	if isAuto {
		margin = margin.Widened(isAuto).WithJumps(leasesJump)
	}

	// Start with the number of keys that are known to be generated, and add the safety margin.
	limit := row.HighWaterMark + margin.For(row, version)
	// Users can choose keys for their links (aliases), and kgs skips those keys when it issues keys. For example,
	// issuing 1,000 keys with 30 aliases among them uses 1,030 key numbers. So raise the limit by one for each
	// alias that kgs has not reached yet. If the tier has more free keys above the high-water mark than the margin,
	// the raised limit still lies within the tier.
	//
	// With OwnMargin, the cluster has lost no record of issued keys, so the limit need not allow for aliases.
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

	// kgs also skips excluded (banned) keys when it issues keys, so some issued keys may have numbers above
	// limit. Compute the raised limit in two ways, and use the higher result:
	//
	//   - The estimate assumes that the excluded keys are spread evenly. The admin saw this figure in the dry run
	//     (Costs), so never burn less.
	//   - The exact limit counts the excluded keys one by one. It can be higher than the estimate if the keys to
	//     burn include more than their share of excluded keys.
	estimate := aboveExclusions(limit, row, rows)
	exact := excluded.pass(keyspace.Run{From: row.HighWaterMark, To: limit}, row, rows)
	return max(estimate, exact), margin
}

// FloorLimit is [Floors.Limit] without a margin. It returns 0 if the key space has no floor.
func (f Floors) FloorLimit(row *pb.Keyspace, rows []*pb.Keyspace, excluded Excluded, leasesJump bool) uint64 {
	if floor, _ := f.Of(row.Name); floor == 0 {
		return 0
	}

	f.Auto = false
	limit, _ := f.Limit(row, rows, excluded, Margin{share: 1}, leasesJump, cmdset.Disasters)
	return limit
}

// IsSet reports whether the admin gave any floor.
func (f Floors) IsSet() bool { return f.Auto || f.Others != 0 || len(f.Named) > 0 }

// CountFrom returns the base from which an admin computes a floor, the key number below which kgs never issues a
// key again. The admin adds the number of keys that the lost writes may have issued. For example, if CountFrom
// returns 50,000 and the lost writes issued at most 2,000 keys, the floor is 52,000. last is the key space's row
// with the longest keys.
//
// The result is the sum of three counts:
//
//   - all keys that kgs has generated (made ready to be issued);
//   - the longer keys that are already marked to be discarded once the key space grows (NextBurned);
//   - the excluded (banned) keys that kgs has yet to skip.
//
// The result does not include the keys that users chose for links, or the keys that a new leader skips at random.
// kgs adds those to the admin's floor automatically.
func CountFrom(last *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	inShorterTiers, _ := spacerow.Offset(last, rows)
	position := inShorterTiers + last.HighWaterMark + last.NextBurned
	for _, excluded := range firstTier(last, rows).GetTally().GetExclusions() {
		position += excluded.Ahead
	}
	return position
}
