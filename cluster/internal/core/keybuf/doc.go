// Package keybuf keeps a stock of keys in the raft leader's memory, so that the leader can hand out keys
// without waiting for the log. It does no I/O: package issuer proposes the log entries, and tells the
// [Buffer] their results.
//
// A Buffer is open for one raft term in which its node leads. Its keys come from leases: log entries that
// mark many keys as used at once. Keys are numbered, and a key's number is called its position. A lease
// reserves ranges of positions, and an [Encoder] computes the key for each position. The buffer stores each
// range with its keys as a [Grant].
//
// For positions, see [github.com/kgs-cluster/kgs/fsm/keyspace]. For leases, grants and releases, see
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
//
// # How keys enter
//
// A buffer asks for another lease when it runs low. The higher the demand, the more keys it tries to hold. If
// no keys are left to lease, the buffer stops asking. A later request for keys makes it ask again, once
// [ExhaustedRetry] has passed or the number of unused keys or a relevant setting has changed.
//
// A request for more than [Buffer.MaxRequest] keys bypasses the buffer, and gets a lease of its own.
//
// # How keys leave
//
// The buffer never holds the same key twice. A key leaves the buffer in one of three ways:
//
//   - The key is handed out for good. The leader regularly writes the number of these keys to the log, so
//     that the statistics can tell issued keys from those that a crash has wasted.
//   - The key is lent to a request that creates a short link ([Loan]). It comes back if the link does not use
//     it.
//   - The key is removed so that a log entry can mark it as unused again. [Buffer.Drain] does that for all
//     keys and closes the buffer, for example before a leadership transfer. [Buffer.Surrender] and
//     [Buffer.SurrenderKeys] leave the buffer open. [Buffer.Leftover] returns the remaining keys after the
//     node has lost leadership unexpectedly.
package keybuf
