// Package issuer issues keys on the leader. It owns the key buffers. It reads the state
// machine, and changes it only through the log.
//
// A log entry for each key would be slow. So the leader leases many keys with one entry, keeps
// them in a [keybuf.Buffer] for each key space, and hands them out from memory. When a buffer
// runs low, the issuer refills it. If unused_keys is short, it first has the log generate more
// positions, or grow the key space. A key space that can do neither is exhausted.
//
// What these commands do to the tables, and what a sealed lease promises, is in
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
//
// In this package, a string named space is the name of a key space, and "" is the default one.
//
// # Why no key is issued twice
//
//  1. The log marks a key as used before anyone receives it. A lease moves its keys to
//     used_keys, and they enter a buffer only after that entry is applied. The log gives each
//     lease different keys. So two nodes that both believe they lead still issue different
//     keys, and no clock or timeout matters.
//  2. A buffer only gets the keys of a lease that this process proposed, and that was applied
//     in the term of the buffer. It hands out each of them once. It is never stored, and it is
//     empty when a term begins.
//  3. A key is reused only if nobody can have it. The leader takes keys out of the buffer
//     before it returns them through the log (Release, Leftovers, ReleaseAliases). The key of a
//     new link returns to the buffer only if the log has certainly not used it (Lend). Nobody
//     can create a link under a guessed key that is in a buffer (Holds). An issued key comes
//     back only if its holder returns it, and then after a quarantine.
//  4. In doubt, keys are lost. If the outcome of a lease or release is unknown, or the process
//     dies, this leader never hands out those keys. At worst they stay used forever. The size
//     of the buffers bounds this loss.
//  5. A restore blocks keys that a lost history may have issued (fsm/internal/core/burn), and
//     buffered keys may be among them. So the leader releases all buffers first, and leases
//     again only after it has applied the restore.
//  6. Leases do not grant excluded keys. Before the leader proposes an exclusion, it empties
//     the buffer if that has one of the keys, and it leases none until the exclusion is in the
//     log (WithoutKeys).
//
// All this assumes one log. A cluster that starts from a copy of its disks has lost the end of
// its log, and would lease the same keys again. So each term skips a random number of keys,
// which makes it improbable that the two histories overlap (DrawJump).
//
// # A raft term
//
// DrawJump and Open begin a term, and Close ends it. Before a planned end, the caller pauses
// the leader and calls Release, so that no key is lost. If the node then still leads, Resume
// continues the term. For terms, barriers and pauses, see
// [github.com/kgs-cluster/kgs/cluster/internal/core/leadership].
//
// # Locks
//
// A buffer's Leasing lock is held from the proposal of a lease until its keys have arrived. The
// lock order is Leasing, Issuer.mu, and then the buffer's own mutex. Only Leasing may be held
// while waiting for the log.
package issuer
