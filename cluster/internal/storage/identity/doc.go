// Package identity answers one question: who is this node, and who is the one at the other end?
//
// Raft is safe only while each member keeps its promises: its vote, and the entries that it has
// acknowledged. It knows members by id and address, and an admin can give both to a node that
// has promised nothing. So in kgs a member is five things:
//
//	cluster       random, drawn by the node that forms the cluster
//	lineage       the recovery from which it descends, if any
//	id            chosen by the admin
//	disk          random, drawn with the data directory
//	incarnation   random, drawn by each process once it has caught up
//
// An address is none of them. It is only a hint where to dial.
//
// In the handshake of every connection, both nodes show a [Hello]. [CheckPeer] decides whether to
// accept the other one, and [CheckSelf] whether the meeting proves that this node must stop
// permanently. Both are pure functions. A [File] stores what they need after a restart, and a
// [Roster] reads the members from the log.
//
// # Evidence
//
// A node keeps a [Progress] for each other member: its latest incarnation, and a committed index
// that it holds. A data directory that lacks either is an old copy. Marks come only from
// connections that this node has dialed to reach the member. A clone can call anybody and claim
// anything, but nobody calls it while its original answers. So it cannot make the original look
// old.
//
// An old copy goes unnoticed if every node that has seen newer data is down, or was rolled back
// as well.
package identity
