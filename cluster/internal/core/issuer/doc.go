// Package issuer issues keys on the leader. It owns the key buffers. It reads the state machine, and
// changes it only through the log.
//
// A log entry for each key would be slow. So the leader leases keys in bulk: one log entry moves many keys
// from the table unused_keys to used_keys. The leader keeps the leased keys in a [keybuf.Buffer], one for
// each key space, and hands them out from memory. A release is the opposite of a lease: it moves keys that
// nobody received back to unused_keys.
//
// When a buffer runs low, the issuer refills it with another lease. If unused_keys has too few keys, the
// issuer first proposes to generate more, or to grow the key space by a tier of longer keys. (A key space
// has one tier for each key length.) If neither is possible, the key space is exhausted.
//
// For what these commands do to the tables, see [github.com/kgs-cluster/kgs/fsm/internal/core/keytable]. In
// this package, a string named space is the name of a key space, and "" is the default one.
//
// # Why no key is issued twice
//
//  1. A key is marked as used before anyone receives it. Keys enter a buffer only after their lease is
//     applied, and the state machine gives each lease different keys. So even if n1 and n2 both believe
//     that they lead, they issue different keys. No clock or timeout is involved.
//  2. A buffer accepts a lease only if this process proposed the lease, and the lease was applied in the
//     buffer's term. The buffer hands out each key once. It is never written to disk, and it starts each
//     term empty.
//  3. A key is reused only if nobody can have it. The leader removes keys from the buffer before it
//     releases them (Release, Leftovers, ReleaseAliases). A key that was lent to a new link goes back into
//     the buffer only if the link definitely did not get it (Lend). A client that guesses a buffered key
//     cannot create a link under it (Holds). An issued key is reused only if its holder returns it, and
//     then only after a quarantine.
//  4. When in doubt, the leader abandons keys. If the outcome of a lease or release is unknown, or the
//     process dies, the keys involved are not handed out under that lease. At worst they stay in used_keys
//     forever. The size of the buffers limits this loss.
//  5. Restoring a backup burns all keys that may have been issued since the backup: it marks them as used for
//     good (fsm/internal/core/burn). Buffered keys may be among them. So the leader releases all buffers
//     first, and leases again only after it has applied the restore.
//  6. Leases skip the keys that an admin has excluded. If the buffer holds one of the keys of a new
//     exclusion, the leader empties the buffer first. It leases no keys until the exclusion is in the log
//     (WithoutKeys).
//
// These steps assume that the log never loses an entry. But if all nodes are rolled back to stale copies of
// their data, the cluster forgets its latest leases, and would lease the same keys again. So a newly
// elected leader jumps: it skips a random number of keys, which makes an overlap with the forgotten leases
// unlikely. After a handover no entry is lost, so the new leader normally does not jump (see DrawJump).
//
// # A raft term
//
// DrawJump and Open begin a term, and Close ends it. Before a planned end, the caller pauses the leader and
// calls Release, so that no key is lost. If the node still leads afterwards, Resume continues the term. For
// terms, barriers and pauses, see [github.com/kgs-cluster/kgs/cluster/internal/core/leadership].
//
// # Locks
//
// A buffer's Leasing lock is held from the proposal of a lease until its keys are in the buffer. The lock
// order is Leasing, Issuer.mu, and then the buffer's own mutex. Only Leasing may be held while waiting for
// the log.
package issuer
