// Package burn decides how many keys a restore or a recovery burns.
//
// After a restore or a recovery, callers may hold keys that the cluster's log knows nothing about. To avoid
// issuing such a key again, the cluster burns every key that may have been issued: it marks the key's
// position (its number) as used, for good.
//
// The cluster burns the free positions below a burn limit, although a restore may spare those that are known
// never to have been leased. The limit is the higher of two values:
//
//   - The high-water mark, which is the end of the positions known to be generated, plus a safety [Margin].
//   - The floor, a position that the admin can give for one key space or for all ([Floors]).
//
// For example, with a high-water mark of 20 million and a margin of 10 million, the limit is 30 million. A
// floor of 50 million raises the limit to at least 50 million. With --floor auto, the admin gives no
// position, and gets a very wide margin instead.
//
// A key space has one tier for each key length. Floors and margins count through the tiers as one sequence,
// so a burn limit can lie in a tier that does not exist yet.
//
// Invariant: the limit also covers the positions that leases skipped. An admin chooses a floor by counting
// issued keys, but issuing 1,000 keys can take more than 1,000 positions. So floors and margins are raised
// for four kinds of skipped positions:
//
//   - Aliases, the keys that users chose themselves. They can lie close together, because imported links lie
//     where their keys were once issued. So every alias above the high-water mark is added to a floor, and
//     also to a margin if log entries were lost. This never exhausts a tier that has more free keys than the
//     margin.
//   - Excluded keys, which an admin has banned. They can lie close together too, so [Excluded] looks up each
//     one.
//   - Keys with a blocked word. [Margin.For] assumes the worst case, that a tenth of all keys have one.
//   - The random distance that a new leader skips ahead. Package jump limits that distance.
//
// The limit does not allow for keys that leaders had reserved but not issued when they crashed, because there
// may have been any number of crashes. The admin must include those keys in the floor.
//
// Tests: TestP1_BurnsCoverAdjacentExclusions and TestP1_MarginsCoverBlockedWords in package fsm.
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

// AdoptedMargin returns how many extra positions to burn if keys may have been issued without this cluster's
// knowledge, either by another cluster or in lost log entries.
//
// The margin is 10 million positions, but less in a small key space: at most a hundredth of the keys of the
// current length, or a tenth if mayGrow is set. mayGrow says whether the restore or recovery may grow key
// spaces to longer keys.
func AdoptedMargin(mayGrow bool) Margin {
	if mayGrow {
		return GrowingMargin()
	}
	return Margin{positions: AdoptedKeys, share: smallShare}
}

// GrowingMargin returns how many extra positions to burn after log entries were lost, in a cluster whose key
// spaces can grow to longer keys. The margin is 10 million positions, but at most a tenth of the keys of the
// current length.
//
// A tenth suffices for a small key space, because there the leader generates only a hundredth of the keys at
// a time. So a tenth covers several such steps and the largest request.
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

// AboveAliases raises an admin's floor (the position below which keys get burned) by the number of aliases in
// the key space. Aliases are keys that users chose themselves. Leases skip them, but the admin counts only
// issued keys. For example, 1,000 issued keys with 30 aliases among them reach position 1,030.
//
// The number of aliases comes from the field FloorAliases in the key space's rows. A floor of 0 means no
// floor, and stays 0.
func AboveAliases(floor uint64, space string, rows []*pb.Keyspace) uint64 {
	for _, row := range rows {
		if row.Name == space && floor > 0 {
			floor += min(row.FloorAliases, math.MaxUint64-floor)
		}
	}
	return floor
}

// WithFloorAliases returns copies of rows in which the field FloorAliases is up to date. That field counts
// the aliases (keys that users chose themselves) by which [AboveAliases] raises an admin's floor. The stored
// count can be too low, because it misses aliases that were created after keys were last burned.
func WithFloorAliases(rows ...*pb.Keyspace) []*pb.Keyspace {
	copies := make([]*pb.Keyspace, len(rows))
	for i, row := range rows {
		copies[i] = proto.CloneOf(row)
		copies[i].FloorAliases = FloorAliases(row)
	}
	return copies
}

// NextTier returns a new row for the keys that are one character longer than row's, or a refusal if the key
// space cannot grow. all has the rows of all key spaces. The caller must set the id and the creation time of
// the new row.
//
// The new row need not start at position 0. If an earlier burn reached beyond the end of row, the new row
// starts after the keys that remain to be burned (row.NextBurned), plus any excluded keys among them.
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

// BeginAt burns the positions below limit in a newly created row, by making the row start at limit. Those
// positions count as generated and as leased, because lost log entries may have issued their keys. If limit
// lies beyond the row's last position, the excess is burned at the next key length, once the key space grows.
func BeginAt(row *pb.Keyspace, limit uint64) {
	if limit > 0 {
		SpillOver(row, limit, GrowingMargin())
		row.HighWaterMark = min(limit, spacerow.Space(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// SpillOver handles a burn that reaches the end of the current key length. The burn must then continue among
// the keys that are one character longer, but those keys have no row yet. So SpillOver records in
// row.NextBurned how many of them to burn when the key space grows.
//
// limit is the position at which the burn ends. For example, if row has 1 million positions and limit is 3.5
// million, NextBurned becomes at least 2.5 million.
func SpillOver(row *pb.Keyspace, limit uint64, margin Margin) {
	size := spacerow.Space(row).Size()
	if limit < size {
		return
	}

	next := spacerow.Space(row)
	next.Length++
	// Add a safety margin each time, because each loss of log entries may hide more issued keys. A length
	// that growth never reaches (IsLong) needs none.
	if !next.IsLong() {
		row.NextBurned += margin.Of(next.Size())
	}
	row.NextBurned = max(row.NextBurned, limit-size)
}
