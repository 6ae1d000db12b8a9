// Package burn decides how many keys a restore or a recovery burns.
//
// To burn a key is to block its position for good, because somebody may have the key although
// this cluster's log does not say so. All positions below a mark are burned. The mark is the
// highest known high-water mark plus a [Margin], or the floor that the operator has named
// ([Floors]) if that is higher. Floors and margins count positions through all lengths of a key
// space, so a mark can lie in a length that does not exist yet.
//
// Invariant: a floor or a margin covers everything that leases pass over. An admin counts only
// issued keys, but the lost leases got further than that number:
//
//   - They stepped over aliases. Floors, and the margin for a lost log, add all aliases above the
//     high-water mark, because aliases may be clustered: imported links lie where their old keys
//     were issued. The addition never exhausts a length that has more free keys than the margin.
//   - They passed over excluded keys, which may be clustered too. [Excluded] finds each one.
//   - They passed over keys with a blocked word. [Margin.For] adds the most that there can be.
//   - A new leader jumped. Package jump bounds the distance.
//
// The admin must count the buffers that crashed leaders have lost, because nothing bounds the number of crashes.
//
// Tests: TestP1_BurnsCoverAdjacentExclusions and TestP1_MarginsCoverBlockedWords in package fsm.
//
// A floor is named if it is for one key space, and automatic if the admin asks for a wide margin
// instead of giving a number. A key space is adopted if another cluster, or entries that this log
// has lost, may have issued its keys.
//
// Package restore applies the marks to the restored state. The current one gets them from
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable], which also explains lengths,
// high-water marks and aliases.
package burn

import (
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// The sizes of margins, in positions.
const (
	// ownKeys is the margin if a cluster restores its own backup.
	ownKeys = 100_000
	// AdoptedKeys is the margin if another cluster, or lost log entries, may have issued more keys.
	AdoptedKeys = 10_000_000
	// autoKeys is the margin if the floor is automatic. It assumes that lost entries have
	// leased no more keys than this.
	autoKeys = 1_000_000_000
)

// In a small key space, a margin is at most one position in so many.
const (
	smallShare = 100
	largeShare = 10
)

// Margin is the number of positions burned above the high-water mark, but at most 1/share of a
// key space.
type Margin struct {
	positions, share uint64
	jumps            bool // add the positions that jumps can skip
}

// Of returns the margin of a length with size positions. If lost leaders may have jumped, it
// includes the most that their jumps can have skipped.
func (m Margin) Of(size uint64) uint64 {
	keys := min(m.positions, size/m.share)
	if m.jumps {
		return keys + jump.Range(size)
	}
	return keys
}

// For is [Margin.Of] for a tier, with the keys that leases pass over because of a blocked word. Up
// to a tenth of all keys have one, so 90,000 issued keys can need 100,000 positions.
func (m Margin) For(row *pb.Keyspace, version uint32) uint64 {
	size := spacerow.Space(row).Size()
	if len(row.Blocklist) == 0 || m == OwnMargin() || version < cmdset.PassedKeys {
		return m.Of(size)
	}
	return m.Of(size) + m.WithJumps(false).Of(size)/9
}

// OwnMargin returns the margin for a cluster that restores its own backup and has lost no log
// entries.
func OwnMargin() Margin { return Margin{positions: ownKeys, share: smallShare} }

// AdoptedMargin returns the margin for key spaces from which another cluster, or lost log
// entries, may have issued more keys. mayGrow is the field Grow of the restore or recovery.
// Without it, the margin is at most a hundredth of a key space.
func AdoptedMargin(mayGrow bool) Margin {
	if mayGrow {
		return GrowingMargin()
	}
	return Margin{positions: AdoptedKeys, share: smallShare}
}

// GrowingMargin returns the [AdoptedMargin] for clusters whose key spaces can grow. It is up to
// a tenth of a key space. Leaders generate a hundredth at a time, so that covers several such
// steps and the largest request.
func GrowingMargin() Margin { return Margin{positions: AdoptedKeys, share: largeShare} }

// WithJumps returns m with or without the positions that jumps can skip.
func (m Margin) WithJumps(jumps bool) Margin {
	m.jumps = jumps
	return m
}

// Widened returns the much wider margin that replaces m if the admin has chosen the automatic
// floor. If auto is false, it returns m.
func (m Margin) Widened(auto bool) Margin {
	if auto {
		m.positions = autoKeys
		m.share = largeShare
	}
	return m
}

// AboveJumps adds to a floor the positions that jumps may have skipped below it, so that an
// admin only has to count keys. The floor counts from the first position of the row's length.
func AboveJumps(floor uint64, row *pb.Keyspace) uint64 {
	return jump.Above(floor, spacerow.Space(row).Size(), uint64(len(row.Alphabet)))
}

// FloorAliases returns the number of aliases that a floor must add for a length. These are the
// aliases above its high-water mark, now or before an earlier burn, whichever are more.
func FloorAliases(row *pb.Keyspace) uint64 {
	return max(row.GetFloorAliases(), spacerow.ClaimedAhead(row))
}

// AboveAliases adds to a floor the aliases that each length of a key space counts in its field
// FloorAliases. An admin counts only issued keys. But an alias that is also a key occupies a
// position, so the leases have got one position further for each. A floor of 0 means none, and
// stays 0. The sum stops at the largest uint64.
func AboveAliases(floor uint64, space string, rows []*pb.Keyspace) uint64 {
	for _, row := range rows {
		if row.Name == space && floor > 0 {
			floor += min(row.FloorAliases, math.MaxUint64-floor)
		}
	}
	return floor
}

// WithFloorAliases returns copies of rows for [AboveAliases]. In a stored row, the field
// FloorAliases counts the aliases that lay above the high-water mark when keys were burned. In a
// copy, it counts those that lie there at present, if they are more.
func WithFloorAliases(rows ...*pb.Keyspace) []*pb.Keyspace {
	copies := make([]*pb.Keyspace, len(rows))
	for i, row := range rows {
		copies[i] = proto.CloneOf(row)
		copies[i].FloorAliases = FloorAliases(row)
	}
	return copies
}

// NextTier returns the row of the length after row, or a refusal if the key space cannot
// grow. The new row has no id and no creation time, and its first row.NextBurned positions are
// burned, not counting excluded ones. all holds the rows of all key spaces.
func NextTier(row *pb.Keyspace, all []*pb.Keyspace, excluded Excluded) (*pb.Keyspace, *pb.Result) {
	if refused := spacerow.RefuseGrowth(row, all); refused != nil {
		return nil, refused
	}

	next := &pb.Keyspace{
		Length:         row.Length + 1,
		PermutationKey: spacerow.NextPermutationKey(row.PermutationKey),
	}
	spacerow.Inherit(next, row)

	// NextBurned is the part of earlier floors and margins that lies in the new length. Existing
	// aliases may be keys of that length. ClaimFrom starts the search that claims them.
	BeginAt(next, excluded.pass(keyspace.Run{To: row.NextBurned}, next, all))
	next.ClaimFrom = spacerow.ClaimStart(next)
	return next, nil
}

// BeginAt burns the positions of a new row below mark. If the mark lies beyond the row's last
// position, the rest counts in the next length. It raises LeasedTo too, because the burned
// positions may have been leased.
func BeginAt(row *pb.Keyspace, limit uint64) {
	if limit > 0 {
		SpillOver(row, limit, GrowingMargin())
		row.HighWaterMark = min(limit, spacerow.Space(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// SpillOver records the part of a burn that does not fit into row's length. mark is the position
// below which keys are burned. If it reaches the end of the length, SpillOver raises
// row.NextBurned: the number of positions that the next length burns when it is added. Each such
// call adds at least the margin, because each loss of log entries may hide more issued keys.
func SpillOver(row *pb.Keyspace, limit uint64, margin Margin) {
	size := spacerow.Space(row).Size()
	if limit < size {
		return
	}

	next := spacerow.Space(row)
	next.Length++
	// No key space grows into a long form, so no lost entry has issued keys of one.
	if !next.IsLong() {
		row.NextBurned += margin.Of(next.Size())
	}
	row.NextBurned = max(row.NextBurned, limit-size)
}
