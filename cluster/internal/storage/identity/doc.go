// Package identity decides which peers a node accepts, and when a node must stop for good.
//
// Raft is safe only while each member remembers its vote and the entries that it has
// acknowledged. It knows members by id and address, and an admin can give both to a node that
// remembers nothing, or to an old copy of one. So kgs identifies a member by five things:
//
//	cluster id    random, chosen by the node that bootstraps the cluster
//	lineage       the latest recovery from which the node descends, if any
//	node id       chosen by the admin
//	disk id       random, chosen when the data directory is created
//	incarnation   chosen by each process once it has caught up, and when the members change
//
// An address is only a hint where to dial.
//
// # The rules
//
// Every connection begins with a [Handshake], in which both nodes send these in a [Hello]. Each
// node then consults three decision tables. They do no I/O, and the first row that applies decides.
//
//	admission.go    whether this node accepts the peer ([CheckPeer])
//	fencing.go      whether the handshake proves that this node must stop ([CheckSelf])
//	splitbrain.go   which side loses if a recovery has split the cluster
//
// A node that must stop is fenced: its [File] records the reason, and it exits at every start
// until an admin recovers it or lets it rejoin. Package lifecycle carries that out.
//
// # How an old copy is detected
//
// A node records the [Progress] of every other member: its latest incarnation, and a committed
// index in its log. A data directory that lacks either has been rolled back. The node records
// progress only from connections that it has dialed. A clone can connect to anybody and claim
// anything, but nobody dials it while its original answers. So it cannot make the original look
// old.
//
// An old copy goes unnoticed if every node that has seen newer data is down, or was rolled back
// as well.
//
// # What the rules read
//
// The [File] holds what the node knows about itself and its peers, and keeps the data directory
// locked. The [Roster] reads from the log which disk belongs to which member.
package identity
