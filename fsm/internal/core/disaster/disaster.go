// Package disaster decides which key spaces stop issuing keys after the cluster has lost writes.
//
// A disaster is a recovery, a repair that loses log entries, or a restore that has a floor or whose backup has
// another log than the cluster. Callers may then hold keys that the cluster knows nothing about. A copy of a
// data directory, a rejoin, and an ordinary restore of the cluster's own backup are no disasters.
//
// A disaster burns a margin in every key space (package burn). The margin assumes that the lost writes used
// under a billion keys, and under a tenth of the key space. In a small key space, a tenth can be one print
// run. And two restores of one backup burn the same margin, and then continue with the same few positions. No
// margin cures that, but whoever issues such keys has a table of them. So kgs suspends a small key space until
// an admin has excluded the keys in use.
//
// # Invariants
//
//  1. A suspended key space leases no keys, and gives none to a new link or a batch of voucher codes. The
//     leader's buffers are empty when a suspension begins: a recovery runs on a stopped node, a restore pauses
//     the leader, and a new key space has no buffer yet.
//  2. Each disaster suspends every small key space anew, whether the cluster or the backup has brought it.
//  3. Only a resume that began after the disaster ends a suspension. Each suspension has its own [ID]. A client
//     reads the id before it sends the first key, and names the id when it has sent the last. A disaster in
//     between may have lost some of those exclusions, but it has also changed the id.
//  4. The lost writes may have created a key space that no copy knows. So from a disaster until an admin
//     confirms that none is missing, a small key space is created suspended. The confirmation resumes nothing.
//  5. A key in the admin's list is never issued: it is excluded, or it is used and can never become unused. That
//     includes longer keys, because the lost writes may have grown the key space.
//  6. The margin of a suspended key space is only a cushion for keys that the list misses. So it burns at most
//     half of the keys that are left ([Cap]). Only an admin's floor burns more.
//  7. The list does not say who holds a key, so after a disaster, a retry gets no stored keys of a
//     small key space (package dedup). And no receipt returns keys after a recovery, which replaces the secret
//     with one of its own, even if another recovery began with the same state (package receipts). After a restore,
//     no lost receipt names a new lease ([SkippedLeases]).
//
// Nothing here depends on a clock being right. The commands say whether they are disasters, so a recovery or a
// restore of an older release suspends nothing when its log is replayed.
//
// Tests: the file disaster_test.go in package fsm and in test/cluster/recovery.
package disaster

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// LargeKeyspace is the size from which a key space continues after a disaster. From there on, the margin is a
// full billion keys.
const LargeKeyspace = 10_000_000_000

// IsSmall reports whether a key space is small. last is the row of its last tier, which has the longest keys.
func IsSmall(last *pb.Keyspace) bool { return spacerow.Space(last).Size() < LargeKeyspace }

// Suspends returns the names of the key spaces that a disaster suspends. rows are the tiers that are known
// before the disaster burns keys, ordered by id.
//
// A key space that is still suspended gets a new suspension too, even if a floor has since made it large.
func Suspends(rows []*pb.Keyspace) map[string]bool {
	names := map[string]bool{}
	for _, row := range rows {
		_, isLast := spacerow.Offset(row, rows)
		if row.Suspension != 0 || isLast && IsSmall(row) {
			names[row.Name] = true
		}
	}
	return names
}

// ID returns the id of a suspension that begins in the current entry. It is never 0. The index alone would
// not do, because two clusters that restore the same backup can do so at the same index.
func ID(tx *txn.Txn) uint64 { return max(uint64(tx.Time)<<20^tx.Index, 1) }

// SkippedLeases returns how many lease ids the restore in the current entry skips, if that restore is a disaster.
//
// A restore keeps the secret for receipts. After a rollback of all disks, the lost writes have signed receipts with
// that secret, and with the lease ids that come next. Such a receipt would return keys that a new caller holds.
// The number depends on the entry's time, because the lost writes may have begun with a restore too.
func SkippedLeases(tx *txn.Txn) uint64 {
	return ID(tx) * 0x9e3779b97f4a7c15 >> 33 // Fibonacci hashing to 31 bits
}

// KeysToKeep returns how many free positions of its last tier a suspended key space keeps. The keys in the
// leader's buffer count as left before the disaster, and are lost in it.
func KeysToKeep(last *pb.Keyspace) uint64 {
	free := spacerow.Space(last).Size() - last.Used
	return min(free, (free+last.Buffered+1)/2)
}

// Cap lowers the burn limit of a suspended key space's last tier, so that keep positions stay free. It does
// not go below floorLimit, which is the limit of the admin's floor, or 0 without one.
//
// If too few positions lie above the high-water mark, some unused positions below it must stay free too.
// keptUnused is their number. For example, a million keys have the high-water mark 990,000, and 40,000 below it
// are unused. To keep 25,000, the limit is 990,000 and keptUnused is 15,000.
func Cap(last *pb.Keyspace, keep, limit, floorLimit uint64) (capped, keptUnused uint64) {
	if keep == 0 {
		return limit, 0
	}

	// Aliases above the high-water mark may all lie above the limit too.
	ungenerated := spacerow.Space(last).Size() - last.HighWaterMark
	freeAbove := ungenerated - min(ungenerated, spacerow.ClaimedAhead(last))
	highest := last.HighWaterMark + freeAbove - min(freeAbove, keep)

	capped = max(min(limit, highest), floorLimit)
	if floorLimit > 0 {
		return capped, 0
	}
	return capped, keep - min(keep, freeAbove)
}
