// Package burn decides how many keys a restore or a recovery must discard.
//
// After a restore or a recovery, callers may hold keys that the cluster's log knows nothing about. To avoid
// issuing such a key again, the cluster burns every key that may have been issued: it marks the key as used,
// for good.
//
// Keys are generated in the order of their numbers, called positions. The cluster normally burns all unused
// keys below a limit. The limit is the higher of two values:
//
//   - the number of keys known to be generated, plus a safety [Margin];
//   - the floor: the admin's own estimate of how many keys were issued, if the admin gives one ([Floors]).
//
// For example, with 20 million generated keys and a margin of 10 million, the limit is 30 million. A floor of
// 50 million raises the limit to at least 50 million. If the limit exceeds the number of keys of the current
// length, the burn continues among the keys of the next length, even if the key space gets those only later.
//
// As an example of the margin after lost writes, take a key space of a million keys that has issued 200,000. A
// recovery burns:
//
//   - 100,000 keys, a tenth of the key space, which the lost nodes may have issued without the survivor's
//     knowledge. If the key space has a blocklist, this becomes 111,111, because up to a tenth of the keys
//     were skipped.
//   - 50,000 keys, because a lost leader may have jumped over 5 % of the key space.
//   - Up to 60,000 keys that the survivor knows as generated but unused: 10,000 that were ready for the next
//     lease, and 50,000 that earlier leaders had jumped over.
//
// So 590,000 to 650,000 of the 800,000 remaining keys are left.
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
// The admin must include all other skipped keys in the floor, because kgs cannot know how many there were.
// Examples are the keys that a leader had reserved but not issued when it crashed, the keys that an earlier
// recovery burned, and the short keys that were left over when the key space grew to longer keys. Two more
// kinds matter only if the limit lies among longer keys: excluded keys of a shorter length, and longer keys
// that the losing side of a split brain has reported (package reported).
//
// Tests: TestP1_BurnsCoverAdjacentExclusions and TestP1_MarginsCoverBlockedWords in package fsm.
//
// A small key space also stops issuing keys until an admin has listed the keys in use. It therefore needs less of
// a margin, and package disaster may lower its limit.
//
// This package only computes the limit. Packages restore and
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] burn the keys. A restore may leave some keys below
// the limit unused, if it knows that nobody ever had them.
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
// The margin is 10 million keys, but at most a hundredth of all keys of the current length. That cap is a
// tenth instead if mayGrow is set, which means that the restore or recovery may switch a key space to longer
// keys.
func AdoptedMargin(mayGrow bool) Margin {
	if mayGrow {
		return GrowingMargin()
	}
	return Margin{positions: AdoptedKeys, share: smallShare}
}

// GrowingMargin returns how many extra keys to discard after a loss of log entries, in case those entries
// issued them. It is for clusters whose key spaces can grow to longer keys. The margin is 10 million keys,
// but at most a tenth of all keys of the current length.
//
// In a small key space, the leader generates only a hundredth of all keys at a time. So a tenth is enough
// even if the lost entries generated keys several times, and also served the largest possible request.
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
// The new row may skip its first keys, because log entries that were lost may have issued them already.
// row.NextBurned says how many to skip, not counting the keys that an admin has excluded (banned).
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

// BeginAt makes a newly created row skip its first keys, because they may have been issued before, for
// example in log entries that were lost. With limit = 500, the keys numbered 0 to 499 are never issued.
//
// A row covers the keys of one length. If there are fewer such keys than must be skipped, BeginAt records the
// excess, so that the key space also skips the first keys of the next length when it grows.
func BeginAt(row *pb.Keyspace, limit uint64) {
	if limit > 0 {
		SpillOver(row, limit, GrowingMargin())
		row.HighWaterMark = min(limit, spacerow.Space(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// SpillOver records how many keys of the next longer length must never be issued. After a loss of log
// entries, kgs burns (marks as used) all keys numbered below limit, because they may have been issued. If
// limit reaches the end of the current key length, keys of the next length may have been issued too. The key
// space does not have those keys yet, so SpillOver stores their count in row.NextBurned, to be burned when it
// grows.
//
// For example, if the current length has 1 million keys and limit is 3.5 million, NextBurned becomes at least
// 2.5 million.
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
