// Package keybuf holds the leader's keys that are ready to be issued. It does no I/O: package issuer
// proposes the log entries, and tells the [Buffer] their results.
//
// A Buffer is open for one raft term in which its node leads. Its keys come from leases: log entries that
// mark many keys as used at once. Keys are numbered, and a key's number is called its position. A lease
// grants runs (ranges) of positions, and an [Encoder] computes the key for each position.
// The buffer stores each run with its keys as a [Grant].
//
// For positions, see [github.com/kgs-cluster/kgs/fsm/keyspace]. For leases, grants and releases, see
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
//
// # How keys enter
//
// A buffer tries to hold a target number of keys, which follows demand. It asks for a refill when it runs low
// (refill.go). If the key space runs out of keys, refills stop. A later key request restarts them after a
// delay ([ExhaustedRetry]), or sooner if the key space has changed ([Supply]).
//
// A request for more than [Buffer.MaxRequest] keys bypasses the buffer with an [OversizeLease].
//
// # How keys leave
//
// The buffer never holds the same key twice. A key leaves the buffer in one of three ways:
//
//   - The key is handed out for good (take.go). The leader regularly reports the number of these keys to
//     the log, because after a crash all unreported keys count as lost. A key is called unconfirmed if it
//     may not have reached a client: it went to another node, or to a link whose outcome is unknown.
//   - The key is lent to a new link ([Loan]), and comes back if the link does not use it.
//   - The key is removed so that the issuer can release it to unused_keys. [Buffer.Drain] removes all keys
//     and closes the buffer, for example before a leadership transfer. [Buffer.Surrender] and
//     [Buffer.SurrenderKeys] remove keys but leave the buffer open. [Buffer.Leftover] returns the keys
//     after an unplanned close.
package keybuf
