// Package swarm searches for histories in which kgs breaks raft's invariants. It runs thousands of short ones, on
// real nodes in virtual time, while package raftcheck watches from the inside.
//
// Package sim heals each fault within seconds, and judges what clients see. Here faults last, often until the
// cluster is stuck. They overlap with each other, with changes of members, and with the forming of the cluster.
// And they follow raft's events, such as a vote, as well as the clock.
//
// No history is scripted. A seed draws a few kinds of faults, a few tasks of admins, and the settings. A rare
// history needs the same kind of fault several times, and the absence of others, so that finds more than using
// all kinds in each run (Groce et al., Swarm Testing, ISSTA 2012).
//
// Admins make no mistakes: they wipe a disk only after its removal was acknowledged. At the end all faults are
// mended. Then each member must become healthy and accept a write, and the cluster must outlive its leader.
//
// A seed does not fix raft's timeouts or the order of goroutines, so a failed seed may need many runs to fail again.
//
//	plan.go      what a seed decides
//	world.go     the course of a history
//	machines.go  hosts, their processes and addresses
//	steps.go     when something happens, and to whom
//	faults.go    what breaks
//	pause.go     processes that stand still
//	late.go      messages that arrive late
//	admins.go    changes of members
//	clients.go   writes
//	reads.go     linearizable reads
//	alarms.go    exits and warnings that must not happen
//	recovery.go  what the mended cluster must do
//	record.go    the steps and the verdict
package swarm
