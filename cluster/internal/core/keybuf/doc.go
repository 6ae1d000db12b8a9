// Package keybuf holds the leader's keys that are ready to be issued. It does no I/O: package
// issuer talks to the log, and tells a Buffer what has happened there.
//
// A [Buffer] is open during one raft term in which its node leads. It holds leased positions as
// chunks, each a [Grant] whose keys an [Encoder] has computed. For positions, see
// [github.com/kgs-cluster/kgs/fsm/keyspace]. For leases, grants and releases, see
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
//
// # How keys enter
//
// A buffer tries to hold a target number of keys, which follows the demand, and asks for a refill
// when it runs low (refill.go). If the key space is exhausted, its [Supply] tells when to ask
// again. A caller that wants more than [Buffer.MaxRequest] gets an [OversizeLease], which bypasses
// the buffer.
//
// # How keys leave
//
// Each key leaves in one of three ways, and the buffer never has it twice:
//
//   - It is handed out for good (take.go). The leader reports the number of these keys to the log
//     from time to time, because a crash counts all others as lost. A key that went to another
//     node, or to a link whose outcome is unknown, may not have reached a client: it is unconfirmed.
//   - It is part of a [Loan] for new links, and comes back if no link gets it.
//   - It is taken out for a release. [Buffer.Drain] also closes the buffer, as before a transfer of
//     leadership. [Buffer.Surrender] and [Buffer.SurrenderKeys] leave it open. [Buffer.Leftover]
//     has the keys of a buffer that was closed without warning.
package keybuf
