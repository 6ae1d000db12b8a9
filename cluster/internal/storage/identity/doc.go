// Package identity decides which peers a node accepts, and when a node must stop for good.
//
// Raft is safe only while each member remembers its vote and the entries that it acknowledged. Raft knows a
// member only by id and address. But an admin can start a node with the same id and address on an empty data
// directory, or on a stale copy, such as last week's disk image. So kgs identifies a member by five things:
//
//   - The cluster id is random, and is chosen by the node that bootstraps the cluster.
//   - The node id is the name that the admin gives the node.
//   - The disk id is random, and is chosen when the data directory is created.
//   - The incarnation is a number that tells a data directory from its older copies. A node gets a new incarnation
//     when it has caught up after a start, and when the members change.
//   - The lineage names the latest recovery in the node's history, if any. A recovery (kgs cluster recover)
//     makes one node, the survivor, the only member, and leaves the other members behind.
//
// An address is only a hint where to dial.
//
// # The rules
//
// Every connection begins with a [Handshake], in which each node sends its five values in a [Hello]. Each
// node then consults three decision tables. The tables do no I/O, and the first row that applies decides.
//
//   - admission.go decides whether this node accepts the peer ([CheckPeer]).
//   - fencing.go decides whether the handshake proves that this node must stop ([CheckSelf]).
//   - splitbrain.go decides which side must stop in a split brain, where the survivor of a recovery and the members
//     that it left behind both run.
//
// A node that must stop is fenced: its [File] records the reason, and the node exits at every start until an
// admin runs kgs cluster recover or kgs cluster rejoin. Package lifecycle carries that out.
//
// # How a stale copy is detected
//
// A node records the [Progress] of every other member: the member's latest incarnation, and a committed index in
// the member's log. A data directory that later lacks that incarnation or that index was rolled back to an older
// copy. For example, n1 saw index 900 in the log of n2. If n2 comes back with a log that ends at 500, n1 refuses
// n2.
//
// Incarnations work the same way. n2 sends a list of its recent incarnations. If the list lacks the
// incarnation that n1 remembers, n2's data directory dates from before that incarnation.
//
// A node saves the progress of its peers in history.json, with a delay of about a second.
//
// A node records progress only on connections that it dialed itself. The reason is clones: second processes
// that run on a copy of a member's data directory. A clone can connect to any node, but no node dials the
// clone while the original answers. So a clone cannot make the original look stale.
//
// A stale copy goes unnoticed if every node that has seen newer data is down, or was rolled back as well.
//
// # What the rules read
//
// The [File] holds what the node knows about itself and its peers, and keeps the data directory locked. The
// [Roster] reads from the log which data directory belongs to which member.
package identity
