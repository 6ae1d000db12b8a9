// Package lifecycle takes a node into its cluster, keeps it in touch with the other members,
// and stops it when it no longer belongs. One loop drives this state machine:
//
//	from      when                                                  to
//	New       it has nodes to join, or a cluster expects it         Joining
//	New       the other initial nodes have formed the cluster       Joining
//	New       it is the first initial node, and all are new         Member
//	New       a leader sends it entries                             Member
//	Joining   a member adds it, or a leader sends it entries        Member
//	any       a member knows that it was removed                    Removed
//	any       it is an old copy or a clone, or a recovery has       Refused
//	          left it behind
//	Member    it has founded a cluster, and another one expects it  Refused
//	any       its settings or its peers keep it out                 Refused
//
// A node starts as a Member if it has a log, and otherwise as New. Removed and Refused end the
// process. A removal, a copy, a recovery and a second founding are verdicts, which last until
// an admin lets the node rejoin or recovers it (identity.CheckSelf). The next start checks other
// refusals again.
//
// The loop learns everything by greeting: it dials a node, makes the handshake, and hangs up. A
// member greets all others before it votes, and again whenever the log has grown, a leader is
// missing, or a caller brings news.
package lifecycle
