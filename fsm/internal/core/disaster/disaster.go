// Package disaster decides which key spaces stop issuing keys after the cluster has lost writes.
//
// A disaster is an event after which callers may hold keys that the cluster knows nothing about. There are three
// kinds:
//
//   - a recovery, in which the cluster continues from one surviving node, or a rollback of all disks that an
//     admin declares (package downtime);
//   - a repair of a damaged log that loses entries;
//   - a restore in which the backup comes from a different log than the cluster's, or for which the admin gives a
//     floor (a key number below which kgs never issues a key again).
//
// Copying a data directory, rejoining a node, and an ordinary restore of the cluster's own backup are not
// disasters.
//
// After a disaster, every key space discards (burns) the keys that the lost writes may have issued. Package burn
// computes this safety margin, and assumes that the lost writes used under a billion keys, and under a tenth of
// the key space. For a small key space, one with under ten billion keys, the margin is not safe enough. A single
// print run of vouchers can use a tenth of the keys. And two restores of the same backup burn the same margin, so
// both then issue the same few keys.
//
// No margin solves that. But a shop with such keys normally has a table of them. So kgs suspends a small key
// space: it issues no keys until an admin has excluded (banned) the list of keys in use, and has resumed the key
// space.
//
// # Invariants
//
//  1. A suspended key space leases no keys, and gives none to a new link or a batch of voucher codes. The
//     leader's buffers are empty when a suspension begins: a recovery runs on a stopped node, a restore or a declared
//     rollback pauses the leader, and a new key space has no buffer yet.
//  2. Each disaster starts a new suspension for every small key space, whether the key space comes from the
//     cluster or from the backup.
//  3. A suspension ends only if the admin began to send the list of keys after the disaster. Each suspension has
//     its own [ID]. The client reads the id before it sends the first key, and passes the id when it resumes the
//     key space. A second disaster in between may lose some of the exclusions, but it also changes the id, so the
//     resume is refused.
//  4. The lost writes may have created a key space of which no record survives, and an admin may create it again.
//     So after a disaster, every new small key space starts suspended, until an admin confirms that no key space
//     is missing. That confirmation does not end any suspension.
//  5. A key in the admin's list is never issued: it is excluded, or it is used and can never become unused. That
//     includes longer keys, because the lost writes may have grown the key space. A new key space that has these
//     longer keys inherits their exclusions.
//  6. In a suspended key space, the margin only guards against keys that the admin's list misses. So kgs
//     limits the margin to half of the remaining keys ([Cap]). It burns more only if the admin gives a higher
//     floor.
//  7. Records from before a disaster cannot give a caller access to somebody else's keys, although the
//     admin's list does not say who holds a key. In a small key space, a retried request does not get the
//     stored keys of its first attempt (package dedup). And an old receipt, the signed proof that a caller
//     was given keys, cannot give back keys that now belong to somebody else. For that, a recovery replaces
//     the signing secret (package receipts), and even two recoveries from the same state get different
//     secrets. A restore keeps the secret, but skips the lease ids that old receipts may name
//     ([SkippedLeases]).
//
// Nothing here depends on a clock being right. Each recovery or restore command has a flag that says whether it
// is a disaster. Older releases never set that flag, so replaying their logs suspends nothing.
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

// Suspends returns the names of the key spaces that must stop issuing keys after the cluster has lost writes.
// Those are the small key spaces ([IsSmall]), for which discarding a margin of keys is not enough to prevent
// duplicates. rows are the rows of all key spaces before any keys are discarded, ordered by id.
//
// The result also includes every key space that is still suspended from an earlier loss, even if it has since
// grown to longer keys and is no longer small.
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

// SkippedLeases returns how many lease ids a restore must skip if the cluster has lost writes. A lease is a
// reservation of keys. A caller gives keys back with a signed receipt, which names the keys and their lease.
//
// For example, Ann gets keys from lease 8. Then all disks are rolled back to lease 7, and an admin restores a
// backup. A restore keeps the signing secret, so Ann's receipt still verifies. If the next lease got the id 8
// again, Ann could give back keys that now belong to Bob.
//
// The number is pseudorandom, and depends on the time of the current log entry. A fixed number would not do,
// because the lost writes may have begun with a restore that skipped the same ids.
func SkippedLeases(tx *txn.Txn) uint64 {
	return ID(tx) * 0x9e3779b97f4a7c15 >> 33 // Fibonacci hashing to 31 bits
}

// KeysToKeep returns how many free positions of its last tier a suspended key space keeps. The keys in the
// leader's buffer count as left before the disaster, and are lost in it.
func KeysToKeep(last *pb.Keyspace) uint64 {
	free := spacerow.Space(last).Size() - last.Used
	return min(free, (free+last.Buffered+1)/2)
}

// Cap keeps a restore or a recovery from discarding too many keys of a suspended key space. Keys are numbered,
// and the free keys below limit are about to be discarded. Cap lowers limit so that keep keys stay free. But it
// never goes below floorLimit, the limit that the admin asked for, which is 0 if there is none. last is the key
// space's row with the longest keys.
//
// The keys that stay free are normally those that kgs has not generated yet, from last.HighWaterMark on. If there
// are too few of them, some generated but unused keys must stay free too, and keptUnused says how many. For
// example, 990,000 of a million keys are generated, and 40,000 of those are unused. To keep 25,000 keys, Cap
// returns the limit 990,000, which spares 10,000 keys, and keptUnused = 15,000.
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
