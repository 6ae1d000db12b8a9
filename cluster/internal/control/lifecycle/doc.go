// Package lifecycle takes a node into its cluster, keeps it in touch with the other members,
// and stops it when it no longer belongs. Package identity has the rules, and this package
// gathers their inputs and acts on their results.
//
// One [Loop] drives this state machine:
//
//	from      when                                                  to
//	New       it has nodes to join, or a cluster expects it         Joining
//	New       the other initial nodes have formed the cluster       Joining
//	New       it is the first initial node, and all are new         Member
//	New       a leader sends it entries                             Member
//	Joining   a member adds it, or a leader sends it entries        Member
//	any       it is fenced because it was removed                   Removed
//	any       it is fenced for another reason                       Refused
//	any       its settings or its peers keep it out                 Refused
//	any       it leads with a wrong member list                     Refused
//
// A node starts as a Member if it has a log, and otherwise as New. The states Removed and Refused stop the
// process. A node is fenced if its data directory records why it must stop, and a fenced node stops again at
// every start. A node that was Refused without a fence tries again at its next start, because an admin may
// have corrected its settings or the members.
//
// # Probes
//
// Raft stops contacting a node once the node is removed, or a recovery leaves it behind. So the loop probes:
// it dials a node, makes the handshake, and closes the connection. A member probes all other members before
// it votes. It probes them again whenever the log has grown, the leader is missing, or a handshake shows
// something new.
//
// # Goroutines
//
// The methods in handshake.go run on the goroutines of connections, inbound and outbound. These methods
// record what they learn in the identity file, and wake the loop. Only the loop changes the state. Each probe
// has a goroutine of its own, and sends its result to the loop.
package lifecycle
