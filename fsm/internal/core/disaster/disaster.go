// Package disaster decides which key spaces stop issuing keys after the cluster has lost writes.
//
// A disaster is an event after which callers may hold keys that the cluster knows nothing about. There are four
// kinds:
//
//   - a recovery, in which the cluster continues from one surviving node;
//   - a rollback of all disks, once an admin has declared it (package downtime);
//   - a repair of a damaged log that loses entries;
//   - a restore of a backup that comes from a different log than the cluster's, or a restore for which the admin
//     gives a floor (a key number below which kgs never issues a key again).
//
// Copying a data directory, rejoining a node, and an ordinary restore of the cluster's own backup are not
// disasters.
//
// After a disaster, every key space discards (burns) the keys that the lost writes may have issued. Package burn
// computes this safety margin. It assumes that the lost writes used under a billion keys, and under a tenth of
// the key space.
//
// The margin is not safe enough for a small key space, one with under ten billion keys. There, a single print run
// of vouchers can use a tenth of the keys. And if the same backup is restored twice, both restores burn the same
// margin, and then issue keys from the same small remainder.
//
// A wider margin cannot solve that. But the users of a small key space, such as a shop with order numbers,
// normally have their own list of the keys in use. So kgs suspends a small key space: it issues no keys until an
// admin has excluded (banned) the keys on that list, and has resumed the key space.
//
// # Invariants
//
//  1. A suspended key space leases (reserves) no keys, and gives none to a new link or a batch of voucher codes.
//     Nor can the leader issue keys from its in-memory buffer, because that buffer is empty when a suspension
//     begins: a recovery runs on a stopped node, a restore or a declared rollback pauses the leader and empties its
//     buffers, and a new key space has no buffer yet.
//  2. Each disaster starts a new suspension for every small key space, whether the key space comes from the
//     cluster or from the backup.
//  3. A suspension ends only if the admin began to send the list of keys after the disaster. Each suspension has
//     its own [ID]. The client reads the id before it sends the first key, and passes the id when it resumes the
//     key space. A second disaster in between may lose some of the exclusions, but it also changes the id, so the
//     resume is refused.
//  4. After a disaster, every new small key space starts suspended, because the lost writes may have created the
//     same key space, of which no record survives. Once an admin confirms that no key space is missing, new key
//     spaces start normally again. That confirmation does not end any suspension.
//  5. A key in the admin's list is never issued. Either the key is excluded, or it is already used and can never
//     become unused. The list may contain keys that are longer than the key space's current ones, because the
//     lost writes may have grown the key space. Those keys are excluded too, also from any new key space that
//     contains them.
//  6. In a suspended key space, the margin only guards against keys that the admin's list misses. So kgs
//     limits the margin to half of the remaining keys ([Cap]). It burns more only if the admin gives a higher
//     floor.
//  7. After a disaster, a retry does not get stored keys of a small key space, and an old receipt cannot give back
//     keys that now belong to somebody else. The next section explains both.
//
// # Retries and receipts from before a disaster
//
// The admin's list does not say who holds a key. So kgs cannot trust two kinds of records from before a disaster:
//
//   - A retried request normally gets the stored keys of its first attempt (package dedup). In a small key space,
//     a request from before the disaster no longer gets them.
//   - A receipt, the signed proof that a caller was given keys, normally lets the caller give the keys back. But
//     the keys of an old receipt may now belong to somebody else. So a recovery replaces the signing secret
//     (package receipts), and even two recoveries from the same state get different secrets. A restore keeps the
//     secret, but skips the lease ids that old receipts may name ([SkippedLeases]).
//
// # Clocks and older releases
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
// For example, Ann gets keys from lease 8. Then all disks are rolled back to a time when lease 7 was the latest,
// and an admin restores a backup. If the next lease got the id 8 again, it could give Ann's keys to Bob. Ann's
// receipt would match that lease, and would still verify, because a restore keeps the signing secret. So Ann
// could give back Bob's keys.
//
// The number of ids to skip is pseudorandom, and depends on the time of the current log entry. A fixed number would
// fail if the lost writes began with a restore too: both restores would skip to the same lease id.
func SkippedLeases(tx *txn.Txn) uint64 {
	return ID(tx) * 0x9e3779b97f4a7c15 >> 33 // Fibonacci hashing to 31 bits
}

// KeysToKeep returns how many free positions of its last tier a suspended key space keeps. The keys in the
// leader's buffer count as left before the disaster, and are lost in it.
func KeysToKeep(last *pb.Keyspace) uint64 {
	free := spacerow.Space(last).Size() - last.Used
	return min(free, (free+last.Buffered+1)/2)
}

// Cap keeps a restore or a recovery from discarding too many keys of a suspended key space. The caller is about to
// discard the free keys with numbers below limit. Cap returns a limit that is low enough to spare the number of
// free keys given by the argument keep. But the result is never below floorLimit, the limit that the admin asked
// for (0 if none). last is the key space's row with the longest keys.
//
// kgs generates keys (makes them ready to be issued) in the order of their numbers, and has reached
// last.HighWaterMark. Cap prefers to spare the keys above that mark. If there are too few of those, the caller must
// also spare some unused keys below the mark, and keptUnused says how many. For example, 990,000 of a million keys
// are generated, and keep is 25,000. Cap returns the limit 990,000, which keeps the 10,000 ungenerated keys, and
// keptUnused = 15,000.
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
