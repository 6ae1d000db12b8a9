// Package issuer issues keys on the leader. It owns the key buffers. It reads the state
// machine, and changes it only through the log.
//
// A log entry for each key would be slow. So the leader leases many keys with one entry, keeps
// them in a buffer for each key space (package keybuf), and hands them out from memory.
//
// # Terms
//
// Package keybuf defines position, lease, release, grant, loan, refill and oversize lease. Here, a
// string named space is the name of a key space, and "" is the default one.
//
//   - To generate keys is to add positions to unused_keys, where leases find them.
//   - A key space is exhausted if it has too few keys left and cannot grow to longer ones.
//   - A peer is another node, which asks the leader for keys on behalf of its clients.
//   - A borrower is a caller that may have keys on loan (Enter).
//   - The leader is paused while it hands over leadership, restores a backup, raises a floor or
//     retires a key space. It leases no keys and accepts no writes then.
//   - A sealed lease promises the log that none of its keys is handed out before the leader has
//     broken the seal with another entry. So the log can prove that a new cluster has never
//     issued a key, which it must to adopt another cluster's backup (seal.go).
//   - A jump is the random number of positions that a new leader skips (jump.go).
//   - A key space that grows has several lengths, each with its own positions and its own row in
//     the state machine. Its permutation maps the positions of a length to keys.
//   - A shortage is the error of an exhausted key space, with the number of keys that are left.
//   - A redeemable key space has codes, such as vouchers. The log issues them, without a buffer.
//   - An exclusion is a command that keeps certain keys from ever being issued.
//   - The version is that of the command set, which says what all nodes can apply.
//   - A barrier is a wait until this node has applied all entries of earlier leaders.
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
//     before it returns them through the log (Release, Leftovers). The key of a new link
//     returns to the buffer only if the log has certainly not used it (Lend). Nobody can create
//     a link under a guessed key that is in a buffer (Holds). An issued key comes back only if
//     its holder returns it, and then after a quarantine.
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
// continues the term.
//
// # Locks
//
// A buffer's Leasing lock is held from the proposal of a lease until its keys have arrived. The
// lock order is Leasing, Issuer.mu, and then the buffer's own mutex. Only Leasing may be held
// while waiting for the log.
package issuer
