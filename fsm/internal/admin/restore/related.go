package restore

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A backup is related to this cluster if both have the same first key space, with the same secret. For
// example, cluster A is lost, and a new cluster B restores one of A's backups. All other backups of A are
// then related to B.
//
// With the same secret, the same position (key number) stands for the same key. So a restore can merge the used keys
// of a related backup with the cluster's own.
//
// However, A may have issued keys that B's log does not show. The same risk exists when a cluster has lost log
// entries and restores one of its own backups that is newer than its log. So the restore takes the same precautions
// in both cases.

// mustMerge reports whether a backup with these key spaces is related, and adopting it would
// forget something.
func (c current) mustMerge(backed []*pb.Keyspace) bool {
	isRelated := len(backed) > 0 && c.hasSpaces(backed[:1])
	return c.uses(cmdset.RelatedBackups) && isRelated && (c.hasUsedKeys() || c.hasExclusions() || !c.isPristine())
}

// mergeRelated is the part of decide for a related backup.
func (p *plan) mergeRelated(backed []*pb.Keyspace) {
	header, own := p.backup.Header, p.now.spaces
	p.ahead, p.related = true, true
	p.result.Adopted = header.ClusterId != p.now.state.ClusterId

	p.refused = p.now.refuseDiverged(backed)
	if p.refused != nil {
		return
	}
	needed := withoutOwnFloors(p.floors, own, backed)
	if needed.Missing(backed) != nil {
		p.refused = needed.RefuseIncomplete(header, p.now.state, !p.result.Adopted)
		return
	}
	if name := needed.Unknown(backed); name != "" {
		p.refused = burn.RefuseUnknown(name)
		return
	}

	var rows []*pb.Keyspace
	for _, row := range own {
		rows = append(rows, p.continueSpace(row, find(backed, row.Id)))
	}
	for _, theirs := range backed[min(len(own), len(backed)):] {
		row := p.adoptSpace(theirs)
		row.ClaimFrom = spacerow.ClaimStart(row) // this cluster's aliases may be keys of it
		if lastTier(own, row.Name) != nil {
			continueTier(row, lastTier(rows, row.Name))
		}
		rows = append(rows, row)
	}
	p.setBurnLimits(rows, burn.AdoptedMargin(true).WithJumps(p.jumps))
}

// continueTier handles a key space that has grown to longer keys in the backup, but not in this cluster. For example,
// this cluster has only keys of 6 characters, and the backup also has keys of 7. The first argument is then the
// backup's row for length 7, and the second is the row that the restore has planned for length 6.
//
// continueTier updates the row for length 7 as if the key space had grown in this cluster:
//
//   - The row inherits the settings of length 6.
//   - The row skips its first keys if necessary. An earlier recovery or restore, for example, may have had to give up
//     more keys than length 6 had left. previous.NextBurned is the remainder, which length 7 must give up.
func continueTier(row, previous *pb.Keyspace) {
	spacerow.Inherit(row, previous)

	burned := min(previous.NextBurned, spacerow.Space(row).Size())
	row.HighWaterMark = max(row.HighWaterMark, burned)
	row.NextBurned = max(row.NextBurned, previous.NextBurned-burned)
}

// lastTier returns the row of a key space's last tier, or nil.
func lastTier(rows []*pb.Keyspace, name string) *pb.Keyspace {
	for _, row := range slices.Backward(rows) {
		if row.Name == name {
			return row
		}
	}
	return nil
}

// refuseDiverged checks that a backup's key spaces can be merged with the cluster's, and returns a refusal if not.
// Each side has a list of tiers, one for each key space and key length, and one list must be a prefix of the
// other. For example, [default, a] merges with [default, a, b], but not with [default, b].
//
// The reason is that the rows of keys and voucher codes refer to a tier by its id, so an id must mean the same
// tier on both sides.
func (c current) refuseDiverged(backed []*pb.Keyspace) *pb.Result {
	for i := range min(len(backed), len(c.spaces)) {
		own, theirs := c.spaces[i], backed[i]

		// The blocked words decide which positions of a batch are voucher codes.
		if own.Id == theirs.Id && c.hasSpaces(backed[i:i+1]) && slices.Equal(own.Blocklist, theirs.Blocklist) {
			continue
		}
		return refusal.New(pb.Code_RESTORE_REFUSED,
			"its key space %q of length %d and this cluster's %q of length %d were added independently, and cannot be merged; "+
				"restore it into a new cluster, with a floor above the keys that this one has issued",
			theirs.Name, theirs.Length, own.Name, own.Length)
	}
	return nil
}

// withoutOwnFloors returns the floors without those of key spaces that only this cluster has.
func withoutOwnFloors(floors burn.Floors, own, backed []*pb.Keyspace) burn.Floors {
	floors.Named = slices.DeleteFunc(slices.Clone(floors.Named), func(f *pb.Floor) bool {
		isNamed := func(row *pb.Keyspace) bool { return row.Name == f.Keyspace }
		return slices.ContainsFunc(own, isNamed) && !slices.ContainsFunc(backed, isNamed)
	})
	return floors
}

// marginBase returns the row at whose HighWaterMark the safety margin begins. The margin is the extra keys that a
// restore marks as used, in case they were issued without a record. Normally, marginBase just returns its first
// argument.
//
// For a related backup, marginBase returns the backup's row instead. Such a backup comes from another cluster with
// the same first key space (see the top of this file). This cluster's own keys are all recorded in its log, so the
// margin only has to cover what the other cluster issued after the backup. As a result, if an admin restores several
// related backups, their margins overlap instead of adding up.
func (p *plan) marginBase(row *pb.Keyspace, rows []*pb.Keyspace) *pb.Keyspace {
	if !p.related {
		return row
	}
	backed := p.backup.Header.Keyspaces
	if theirs := find(backed, row.Id); theirs != nil {
		return proto.CloneOf(theirs)
	}

	// The backup lacks this tier, but its cluster may have added the tier later. That cluster would then have
	// started after the positions that it had burned in advance.
	var reached uint64
	for _, theirs := range backed {
		if theirs.Name == row.Name {
			before, _ := spacerow.Offset(theirs, backed)
			reached = before + theirs.HighWaterMark + theirs.NextBurned
		}
	}
	before, _ := spacerow.Offset(row, rows)
	reached -= min(reached, before)

	base := proto.CloneOf(row)
	base.HighWaterMark = min(reached, spacerow.Space(row).Size())
	base.NextBurned = reached - base.HighWaterMark
	base.Unused, base.Used = 0, 0
	return base
}
