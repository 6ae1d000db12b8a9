// Package burn decides how many keys a restore or a recovery must discard.
//
// After a restore or a recovery, callers may hold keys that the cluster's log knows nothing about. To avoid
// issuing such a key again, the cluster burns every key that may have been issued: it marks the key as used,
// for good.
//
// Each key has a number, called its position. kgs generates keys (makes them ready to be issued) in the order of
// their positions. The cluster normally burns all unused keys below a limit. The limit is the higher of two values:
//
//   - the number of keys known to be generated, plus a safety [Margin];
//   - the floor: the admin's own estimate of how many keys were issued, if the admin gives one ([Floors]).
//
// For example, with 20 million generated keys and a margin of 10 million, the limit is 30 million. A floor of 50
// million raises the limit to at least 50 million.
//
// A key space can grow to longer keys, and the keys of one length are called a tier. If the limit exceeds the
// size of the last tier, the rest is burned in the next tier, as soon as the key space adds that tier.
//
// # Example
//
// A key space of a million keys has issued 200,000. Then the cluster is recovered from one surviving node. The
// recovery burns:
//
//   - 100,000 keys, a tenth of the key space, which the lost nodes may have issued without the survivor's
//     knowledge. If the key space has a blocklist, this number is 111,111, because the lost nodes also skipped
//     the keys with a blocked word, which are up to a tenth of all keys.
//   - 50,000 keys, because a new leader skips up to 5 % of the key space at random (package jump), and one of the
//     lost nodes may have done so.
//   - Up to 60,000 keys that the survivor lists as generated but unused: 10,000 that were ready to be issued
//     next, and 50,000 that earlier leaders had skipped.
//
// So of the 800,000 keys that were not issued, 590,000 to 650,000 are left.
//
// # Skipped keys
//
// Invariant: the limit also covers the keys that kgs skipped while it issued keys. For example, if kgs issued
// 1,000 keys and skipped 30 along the way, a limit of 1,000 would be 30 too low. So the limit is raised for
// four kinds of skipped keys:
//
//   - keys that users chose for their links, called aliases ([AboveAliases]);
//   - keys that an admin has banned ([Excluded]);
//   - keys that contain a blocked word ([Margin.For]);
//   - keys that a new leader skipped at random ([AboveJumps]).
//
// Tests: TestP1_BurnsCoverAdjacentExclusions and TestP1_MarginsCoverBlockedWords in package fsm.
//
// kgs cannot know how many other keys were skipped, so the admin must include them in the floor. Examples are:
//
//   - keys that a leader had reserved but not issued when it crashed;
//   - keys that an earlier recovery burned;
//   - short keys that were left over when the key space grew to longer keys.
//
// If the limit reaches beyond the first tier, the floor must also include the excluded keys of the shorter tiers.
// It must then also include any keys of the longer tiers that the losing side of a split brain has reported as
// issued (package reported).
//
// # Other packages
//
// After a loss of writes, a small key space also stops issuing keys until an admin has listed the keys in use. The
// listed keys are never issued again, so the margin matters less, and package disaster may lower the limit.
//
// Package burn only computes the limit. Packages restore and
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] burn the keys. A restore may leave some keys below the
// limit unused, if it knows that nobody ever had them.
package burn

import (
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A tier is the keys of one length in a key space. The high-water mark is the first position that is not
// generated yet.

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

// AdoptedMargin returns how many extra keys a restore or a recovery discards, in case they were issued
// without this cluster's knowledge: by another cluster, or in log entries that were lost.
//
// The margin is 10 million keys, but at most a hundredth of the tier (all keys of one length). Set mayGrow if the
// restore or recovery is allowed to grow key spaces to longer keys. The margin is then [GrowingMargin], which can
// take up to a tenth of the tier, even in a key space whose own growth is turned off.
func AdoptedMargin(mayGrow bool) Margin {
	if mayGrow {
		return GrowingMargin()
	}
	return Margin{positions: AdoptedKeys, share: smallShare}
}

// GrowingMargin returns how many extra keys to discard after a loss of log entries, in case those entries issued
// them. The margin is 10 million keys, but at most a tenth of the tier (all keys of one length). It applies in
// clusters whose key spaces can grow to longer keys.
//
// In a small tier, the leader prepares (generates) a hundredth of the keys at a time, ahead of the requests. So a
// tenth is enough to cover several such steps in the lost entries, plus the largest possible request for keys.
func GrowingMargin() Margin { return Margin{positions: AdoptedKeys, share: largeShare} }

// WithJumps returns m with or without the positions that jumps can skip.
func (m Margin) WithJumps(jumps bool) Margin {
	m.jumps = jumps
	return m
}

// Widened returns the much wider margin that replaces m in a disaster, or with the automatic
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

// AboveAliases raises an admin's floor, the key number below which no more keys may be issued, to allow for
// aliases (keys that users chose themselves). The admin chooses the floor by counting issued keys, but kgs
// skips aliases when it issues keys. For example, 1,000 issued keys with 30 aliases among them reach number
// 1,030, so a floor of 1,000 would let some be issued again.
//
// A floor of 0 means that the admin gave none, and stays 0.
func AboveAliases(floor uint64, space string, rows []*pb.Keyspace) uint64 {
	for _, row := range rows {
		if row.Name == space && floor > 0 {
			// Add every alias, not an average share. Aliases can be adjacent, because imported links lie
			// where their keys were once issued.
			floor += min(row.FloorAliases, math.MaxUint64-floor)
		}
	}
	return floor
}

// WithFloorAliases returns copies of the given rows, with the field FloorAliases brought up to date.
//
// That field counts aliases, the keys that users chose themselves. A restore or a recovery needs the count to
// work out which keys may have been issued, because kgs skips aliases when it issues keys. The stored count
// can be too low, because it is not updated when a user creates an alias.
func WithFloorAliases(rows ...*pb.Keyspace) []*pb.Keyspace {
	copies := make([]*pb.Keyspace, len(rows))
	for i, row := range rows {
		copies[i] = proto.CloneOf(row)
		copies[i].FloorAliases = FloorAliases(row)
	}
	return copies
}

// NextTier returns the row that a key space needs in order to grow to keys that are one character longer, or
// a refusal if it cannot grow. row is the key space's row with the longest keys, and all has the rows of all
// key spaces. The caller must set the id and the creation time of the new row.
//
// After a loss of log entries, the first of the longer keys may not be free: the lost entries may already have
// grown the key space and issued them. row.NextBurned says how many keys are at risk. The new row skips that many
// keys, plus any excluded (banned) keys among them.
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

// BeginAt makes a new tier (the keys of one length), described by row, skip its first keys. Those keys may have
// been issued before, for example in log entries that were lost. With limit = 500, the keys numbered 0 to 499 are
// never issued.
//
// limit may exceed the number of keys in the row's tier. BeginAt then records the excess, so that the key space
// also skips the first keys of the next tier when it grows.
func BeginAt(row *pb.Keyspace, limit uint64) {
	if limit > 0 {
		SpillOver(row, limit, GrowingMargin())
		row.HighWaterMark = min(limit, spacerow.Space(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// SpillOver extends a burn to the longer keys that a key space will get when it grows. After a loss of log entries,
// kgs burns (marks as used) all keys numbered below limit, because they may have been issued. row describes the key
// space's last tier, that is, its longest keys so far. If limit is less than the size of that tier, SpillOver does
// nothing.
//
// Otherwise, the lost entries may also have added the next tier, and issued keys from it. The next tier does not
// exist here yet, so row.NextBurned records how many keys to burn in it later. SpillOver updates that count in two
// steps:
//
//   - It normally adds the margin of the next tier. For example, if that tier has 10 million keys and the margin
//     is a tenth, a count of 0 rises to 1 million.
//   - If the part of limit that exceeds the last tier is larger still, that part becomes the count. For example, if
//     the last tier has 1 million keys and limit is 3.5 million, the count rises from 1 million to 2.5 million.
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
