// Package burn decides how many keys a restore or a recovery burns. It has no state: it computes marks, and changes
// only the rows of key spaces that it is given.
//
// To burn a key is to block its position for good, because somebody may have the key although this cluster's log does
// not say so. All positions below a mark are burned. The mark is the highest known high-water mark plus a [Margin], or
// the floor that the operator has named ([Floors]) if that is higher. Floors and margins count positions through all
// lengths of a key space, so a mark can lie in a length that does not exist yet.
//
// Leases and jumps skip the positions of aliases, and so reach further. Therefore the margin for a lost log, and each
// floor, adds the aliases above the high-water mark. It adds all of them, because they need not be spread evenly: a
// link that is imported with its old key lies where that key was issued. This never uses up a length that has more
// free keys than the margin.
//
// Package restore applies the marks to the restored state, and package keytable to the current one.
package burn

import (
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The sizes of margins, in positions.
const (
	// ownKeys are burned above both high-water marks if a cluster restores its own backup.
	ownKeys = 100_000
	// AdoptedKeys are burned if another cluster, or a lost part of the log, may have issued more keys.
	AdoptedKeys = 10_000_000
	// autoKeys is the number of keys that a lost log may have leased if the floor is automatic.
	autoKeys = 1_000_000_000
	// marginShare limits the margin of a small key space to 1/marginShare of its positions.
	marginShare = 100
)

// Margin is the number of positions burned above the high-water mark, but at most 1/share of a key space.
type Margin struct {
	positions, share uint64
	jumps            bool // plus all that jumps can skip
}

// Of returns the margin of a length with size positions.
func (m Margin) Of(size uint64) uint64 {
	keys := min(m.positions, size/m.share)
	if m.jumps {
		return keys + jump.Range(size)
	}
	return keys
}

// OwnMargin returns the margin for a backup whose whole history the cluster's log has.
func OwnMargin() Margin { return Margin{positions: ownKeys, share: marginShare} }

// AdoptedMargin returns the margin for key spaces from which another cluster, or a lost part of the log, may
// have issued more keys. If key spaces can grow, leaders generate a hundredth of a small one at a time. A
// tenth leaves room for several of these steps and for the largest request.
func AdoptedMargin(grow bool) Margin {
	if grow {
		return Margin{positions: AdoptedKeys, share: marginShare / 10}
	}
	return Margin{positions: AdoptedKeys, share: marginShare}
}

// WithJumps returns m with or without the positions that jumps can skip.
func (m Margin) WithJumps(jumps bool) Margin {
	m.jumps = jumps
	return m
}

// Widened returns the margin that replaces m if the floor is automatic.
func (m Margin) Widened(auto bool) Margin {
	if auto {
		m.positions, m.share = autoKeys, marginShare/10
	}
	return m
}

// AboveJumps adds to a floor the positions that jumps may have skipped below it, so that an admin only has to
// count keys. The floor counts from the first position of the row's length.
func AboveJumps(floor uint64, row *pb.Keyspace) uint64 {
	return jump.Above(floor, spacerow.Space(row).Size(), uint64(len(row.Alphabet)))
}

// FloorAliases returns what floors add for the aliases of a length: those that lie above its high-water mark, or those
// that did when it was burned before. A floor that is raised later has to cover these, too.
func FloorAliases(row *pb.Keyspace) uint64 {
	return max(row.GetFloorAliases(), spacerow.ClaimedAhead(row))
}

// AboveAliases adds to a floor the aliases that the rows of a key space have recorded. A floor of 0 stays 0.
func AboveAliases(floor uint64, space string, rows []*pb.Keyspace) uint64 {
	for _, row := range rows {
		if row.Name == space && floor > 0 {
			floor += min(row.FloorAliases, math.MaxUint64-floor)
		}
	}
	return floor
}

// WithFloorAliases returns copies of the rows that have recorded their [FloorAliases].
func WithFloorAliases(rows ...*pb.Keyspace) []*pb.Keyspace {
	copies := make([]*pb.Keyspace, len(rows))
	for i, row := range rows {
		copies[i] = proto.CloneOf(row)
		copies[i].FloorAliases = FloorAliases(row)
	}
	return copies
}

// NextLength returns the row that follows the last length of a key space, without id and creation time, or
// the reason why there can be none. Its first positions are burned if the last length says so. all are the rows
// of all key spaces.
func NextLength(row *pb.Keyspace, all []*pb.Keyspace) (*pb.Keyspace, *pb.Result) {
	if refused := spacerow.RefuseGrowth(row, all); refused != nil {
		return nil, refused
	}
	next := &pb.Keyspace{
		Name: row.Name, Alphabet: row.Alphabet, Length: row.Length + 1, Prefix: row.Prefix, Check: row.Check,
		PermutationKey: spacerow.NextPermutationKey(row.PermutationKey), Blocklist: row.Blocklist, Grow: row.Grow,
		CaseInsensitive: row.CaseInsensitive, RequireReceipt: row.RequireReceipt, Redeemable: row.Redeemable, Restricted: row.Restricted,
	}
	BeginAt(next, row.NextBurned)
	next.ClaimFrom = spacerow.ClaimStart(next)
	return next, nil
}

// BeginAt burns the positions of a new row below mark. If the mark lies beyond the row's last position, the
// rest counts in the next length.
func BeginAt(row *pb.Keyspace, mark uint64) {
	if mark > 0 {
		SpillOver(row, mark, AdoptedMargin(true))
		row.HighWaterMark = min(mark, spacerow.Space(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// SpillOver records how much of the next length is burned when this one is burned up to mark. If the key space
// grows, now or after growing has been allowed, the next length starts above that. The margin is added to
// what is already burned there, because keys above that may have been lost, too.
func SpillOver(row *pb.Keyspace, mark uint64, m Margin) {
	next := spacerow.Space(row)
	if size := next.Size(); mark >= size {
		next.Length++
		row.NextBurned = max(row.NextBurned+m.Of(next.Size()), mark-size)
	}
}
