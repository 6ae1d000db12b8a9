// Package burn decides how many keys a restore or a recovery burns.
//
// After a restore or a recovery, callers may hold keys that the cluster's log knows nothing about. So the
// cluster burns every key that may have been issued: it marks the key's position (its number) as used, for
// good.
//
// The cluster burns the free positions below a burn limit. (A restore may spare the positions that are known
// never to have been leased.) The limit is the higher of two values:
//
//   - The high-water mark, which is the end of the positions known to be generated, plus a safety [Margin].
//   - The floor, a position that the admin can give ([Floors]).
//
// For example, with a high-water mark of 20 million and a margin of 10 million, the limit is 30 million. A
// floor of 50 million raises the limit to at least 50 million.
//
// A key space has one tier for each key length. Floors and margins count through the tiers as one sequence,
// so a burn limit can lie in a tier that does not exist yet.
//
// Invariant: a floor or a margin also covers the positions that leases passed over. The admin counts only
// issued keys, but the lost leases reached higher positions than that count, for four reasons:
//
//   - Leases step over aliases. Aliases can be clustered, because imported links lie where their keys were
//     once issued. So floors, and margins for a lost log, add all aliases above the high-water mark. The
//     addition never exhausts a tier that has more free keys than the margin.
//   - Leases pass over excluded keys, which can be clustered too. [Excluded] finds each excluded key.
//   - Leases pass over keys with a blocked word. [Margin.For] adds the largest possible number.
//   - A new leader jumps over some positions. Package jump bounds the distance.
//
// The keys in the buffers of crashed leaders are not covered, because nothing bounds the number of crashes.
// The admin must include those keys in the floor.
//
// Tests: TestP1_BurnsCoverAdjacentExclusions and TestP1_MarginsCoverBlockedWords in package fsm.
//
// A named floor applies to one key space (--floor NAME=POSITION). An automatic floor (--floor auto) is a very
// wide margin instead of a number. A key space is called adopted if another cluster, or entries that this log
// has lost, may have issued its keys.
//
// This package only computes. Package restore burns the positions in a restored state, and package
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] burns them in the current state.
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

// In a small key space, a margin is capped at 1/smallShare or 1/largeShare of the positions.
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

// Of returns the margin of a tier with size positions. If lost leaders may have jumped, it
// includes the most that their jumps can have skipped.
func (m Margin) Of(size uint64) uint64 {
	keys := min(m.positions, size/m.share)
	if m.jumps {
		return keys + jump.Range(size)
	}
	return keys
}

// For returns [Margin.Of] for row's tier, plus an allowance for the keys with a blocked word, which leases
// pass over. Up to a tenth of all keys have such a word, so 90,000 issued keys can need 100,000 positions.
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

// AdoptedMargin returns the margin for a key space from which another cluster, or lost log entries, may have
// issued more keys. The margin is 10 million positions, but at most a tenth of the tier if mayGrow is set,
// and otherwise at most a hundredth. mayGrow is the field Grow of the restore or recovery command.
func AdoptedMargin(mayGrow bool) Margin {
	if mayGrow {
		return GrowingMargin()
	}
	return Margin{positions: AdoptedKeys, share: smallShare}
}

// GrowingMargin returns the [AdoptedMargin] for a cluster whose key spaces can grow: 10 million positions,
// but at most a tenth of the tier. In a small tier, a leader generates a hundredth of the positions at a
// time. So a tenth covers several lost Generate commands and the largest request.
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
// admin only has to count keys. The floor counts from the first position of the row's tier.
func AboveJumps(floor uint64, row *pb.Keyspace) uint64 {
	return jump.Above(floor, spacerow.Space(row).Size(), uint64(len(row.Alphabet)))
}

// FloorAliases returns the number of aliases that a floor must add for a tier. That is the number of aliases
// above the high-water mark now, or the number that an earlier burn recorded, whichever is larger.
func FloorAliases(row *pb.Keyspace) uint64 {
	return max(row.GetFloorAliases(), spacerow.ClaimedAhead(row))
}

// AboveAliases adds the number of a key space's aliases to its floor. The admin counts only issued keys, but
// leases also stepped over the positions of aliases. For example, 1,000 issued keys with 30 aliases among
// them reach position 1,030.
//
// The number of aliases is the sum of the field FloorAliases in the key space's rows. A floor of 0 means no
// floor, and stays 0. The result is capped at the largest uint64.
func AboveAliases(floor uint64, space string, rows []*pb.Keyspace) uint64 {
	for _, row := range rows {
		if row.Name == space && floor > 0 {
			floor += min(row.FloorAliases, math.MaxUint64-floor)
		}
	}
	return floor
}

// WithFloorAliases returns copies of rows in which the field FloorAliases is up to date, as [AboveAliases]
// needs. A stored row has only the count from the last burn, which misses any aliases that were claimed
// since.
func WithFloorAliases(rows ...*pb.Keyspace) []*pb.Keyspace {
	copies := make([]*pb.Keyspace, len(rows))
	for i, row := range rows {
		copies[i] = proto.CloneOf(row)
		copies[i].FloorAliases = FloorAliases(row)
	}
	return copies
}

// NextTier returns the row of the tier that follows row, or a refusal if the key space cannot grow. all has
// the rows of all key spaces. The caller must set the id and the creation time of the new row.
//
// An earlier burn may have reached beyond row's tier, by row.NextBurned positions (see SpillOver). The new
// tier then starts after that many positions, plus the excluded keys among them.
func NextTier(row *pb.Keyspace, all []*pb.Keyspace, excluded Excluded) (*pb.Keyspace, *pb.Result) {
	if refused := spacerow.RefuseGrowth(row, all); refused != nil {
		return nil, refused
	}

	next := &pb.Keyspace{
		Length:         row.Length + 1,
		PermutationKey: spacerow.NextPermutationKey(row.PermutationKey),
	}
	spacerow.Inherit(next, row)

	// NextBurned is the part of earlier floors and margins that lies in the new tier. Existing
	// aliases may be keys of that tier. ClaimFrom starts the search that claims them.
	BeginAt(next, excluded.pass(keyspace.Run{To: row.NextBurned}, next, all))
	next.ClaimFrom = spacerow.ClaimStart(next)
	return next, nil
}

// BeginAt makes a new tier start at limit, so that no position below limit is ever leased. It raises the
// row's high-water mark to limit. It raises LeasedTo too, because lost entries may have leased those
// positions. If limit lies beyond the end of the tier, the excess carries over to the next tier (see
// SpillOver).
func BeginAt(row *pb.Keyspace, limit uint64) {
	if limit > 0 {
		SpillOver(row, limit, GrowingMargin())
		row.HighWaterMark = min(limit, spacerow.Space(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// SpillOver carries a burn over to the next tier, if the burn limit reaches the end of row's tier. The next
// tier does not exist yet, so SpillOver raises row.NextBurned, the number of positions that the next tier
// will burn at its start.
//
// SpillOver first adds the next tier's margin to NextBurned, because each loss of log entries may hide more
// issued keys. Then it makes sure that NextBurned covers the part of limit beyond this tier. For example, a
// limit of 3.5 million in a tier of 1 million positions makes NextBurned at least 2.5 million.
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
