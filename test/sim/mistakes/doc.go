// Package mistakes simulates the mistakes of admins: nodes at each other's addresses, old copies,
// clones, lost files and disks, and repeated recoveries. It is the profile "mistakes" of package sim.
//
// Its world is small, so that a seed takes about a second. Nodes run on machines with a disk in memory
// and a port on test/support/memnet, through the exported API of package cluster. Each process has one client, and
// a supervisor restarts whatever ends. Disks and links have no faults of their own.
//
// An admin forms a cluster and makes a few mistakes, one after the other (admin.go). Around each,
// other nodes lag, go down, restart and return at random. Then the admin repairs the cluster as
// documented (repair.go). The manual's procedures run too, with crashes, cuts and changes of mind (procedures.go).
//
// The judge (judge.go) knows what the cluster owes each machine, and demands:
//
//	distinct keys   no key is issued twice, except by the winner of two recoveries before they meet (contest.go)
//	burned keys     when two sides meet, the winner burns at most the loser's leases and lost buffers (burned.go)
//	links           no acknowledged link is lost, except what the survivor of a recovery lacked, and a losing side's
//	one cluster     nothing is acknowledged by another cluster, or without a majority of sound voters
//	sound members   no process of a sound member ends
//	stale nodes     an old copy, a clone or a node that was given up ends, and again at each start
//	one side        of two sides, one goes on; the other ends, or all nodes that run say that there are two
//	progress        a sound majority writes
//	repair          the documented steps make the cluster whole
//
// No raft system can detect a rollback while every node that knew better is down or was set back
// too. The judge tracks who knows what (witness.go). If no witness runs, the nodes go on for a
// while, it demands nothing more of them, and the run ends.
package mistakes
