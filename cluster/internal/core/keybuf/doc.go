// Package keybuf holds the leader's keys that are ready to be issued. It does no I/O: package
// issuer talks to the log, and tells a Buffer what has happened there.
//
// # Terms
//
//   - A position is the number of a key in its key space. An [Encoder] turns it into the key.
//   - A lease is a set of positions that one log entry marks as used and gives to the leader. A
//     release is the opposite: it gives back positions whose keys nobody has received.
//   - A [Grant] is a run of consecutive positions of one lease. A chunk is a grant in a buffer.
//   - A key space that grows has keys of several lengths, and each length has its own positions.
//     A field named Space, or a lengthID, identifies one of these lengths.
//   - A key is handed out once it has left the buffer for good. The leader reports the number of
//     these keys to the log from time to time, because a crash counts all others as lost.
//   - A key is unconfirmed if it was handed out, but may not have reached a client: it went to
//     another node, or to a link whose outcome is unknown.
//   - A [Loan] is a set of keys for new links. Those that no link gets return to the buffer.
//   - The target is the number of keys that a buffer tries to hold. It follows the demand.
//   - A refill is a lease for the buffer. An oversize lease bypasses the buffer, for a caller that
//     wants more keys than [Buffer.MaxTake].
//   - A term is a raft term. A buffer is open during one in which its node leads.
//   - To drain a buffer is to close it and take out its keys for a release, such as before a
//     transfer of leadership. The leftover is what a buffer held when it was closed without that.
//   - To surrender keys is to take them out for a release while the buffer stays open and the node
//     goes on leading: before one of them is excluded, or when an oversize lease needs the last
//     keys.
//   - An excluded key is one that must never be issued from now on.
//   - A key space is exhausted if a refill finds no keys left. Its [Supply] tells when to retry.
//   - A permutation is the secret mapping from positions to keys.
//   - A receipt is a client's proof of the keys that it has taken. It lists their runs.
//
// Keys enter a buffer in refill.go, and callers get them in take.go.
package keybuf
