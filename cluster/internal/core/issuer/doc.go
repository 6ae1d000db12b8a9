// Package issuer hands out unique keys on the raft leader. It reads the state machine, and changes it only
// through the log.
//
// The state machine tracks keys in two tables, unused_keys and used_keys. Writing a log entry for each key
// would be slow. So the leader moves many keys to used_keys with one entry, called a lease. It keeps these
// keys in a [keybuf.Buffer], and hands them out from memory. A release is the opposite of a lease: it moves
// keys that nobody received back to unused_keys.
//
// Each key space (a named set of possible keys) has its own buffer. When a buffer runs low, the issuer
// refills it with another lease. If unused_keys has too few keys, the issuer first has the state machine
// generate more, or continue with longer keys. If neither is possible, the key space is exhausted. The leader
// of a new cluster leases nothing before the first request, so that an admin can still restore another
// cluster's backup into it.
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
//  3. A key is reused only if nobody can have it. The leader removes keys from the buffer before it releases
//     them. A key that the leader picked for a new short link goes back into the buffer only if the link
//     definitely did not get it. A client that guesses a buffered key cannot create a link under it. An
//     issued key is reused only if its holder gives it back, and then only after a waiting period.
//  4. When in doubt, the leader abandons keys. If the process dies, or cannot tell whether a lease or release
//     succeeded, it does not hand out the keys involved, unless a later lease grants them again. At worst they
//     stay in used_keys forever. The size of the buffers limits this loss.
//  5. Restoring a backup marks all keys that may have been issued since the backup as used for good. Buffered
//     keys may be among them. So the leader releases all buffers first, and leases again only after it has
//     applied the restore.
//  6. An admin can exclude keys from being issued, and leases skip these keys. If such a key is already in
//     the buffer, the leader empties the buffer first. It leases no keys until the exclusion is in the log.
//
// These rules assume that the log never loses an entry. But if all nodes are rolled back to stale copies of
// their data, the cluster forgets its latest leases, and would lease the same keys again. To make that
// unlikely, a newly elected leader skips a random number of keys. After a planned leadership transfer no
// entry is lost, so the new leader normally skips none.
//
// # A raft term
//
// When the node becomes leader, the caller calls DrawJump, which decides how many keys to skip, and Open. When
// the term ends, it calls Close. Before a planned end, the caller pauses the leader and calls Release, so that
// no buffered key is wasted. If the node still leads afterwards, Resume continues the term. For how a leader
// is paused, see [github.com/kgs-cluster/kgs/cluster/internal/core/leadership].
//
// # Keys that stay in the buffer
//
// A leader that shuts down, hands over leadership, or is replaced while it still runs gives back its buffered keys.
// After an unplanned loss of leadership, a node does that only through a different leader. So if the node wins the
// next election itself, those keys are lost.
//
// The metric kgs_keys_lost_total counts the keys that were left in the buffers of former leaders. It does not count
// a key that was wasted after it left the buffer, for example because the response never reached the caller.
//
// If the alias (chosen name) of a new link happens to equal a buffered key, the leader gives back only that key,
// and the link gets it.
//
// # Locks
//
// A buffer's Leasing lock is held from the proposal of a lease until its keys are in the buffer. The lock
// order is Leasing, Issuer.mu, and then the buffer's own mutex. Only Leasing may be held while waiting for
// the log.
package issuer
