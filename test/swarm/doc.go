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
// # What a seed can draw
//
//   - Nodes crash, lose power, stop gracefully, are paused, and come back at other addresses. Disks fill up, fail
//     or are slow.
//   - Network links are cut, and single connections stall and deliver late. A transfer of leadership may arrive
//     only during the next pre-vote.
//   - Admins add, remove and replace members. A removed node may keep running while an empty node gets its id and
//     its host name.
//   - In a fifth of the seeds, faults begin while the cluster forms, and one of its first nodes may lose its data
//     directory.
//   - In a tenth, the cluster first writes a long log and grows to three members, so a new node passes through
//     outdated member lists as it catches up.
//
// Clients write, and make linearizable reads at every node, also at a leader that has just been deposed. No node
// may stop for good unless it was removed, or warn of a wrong member list. The swarm has no HTTP, restores,
// recoveries, wrong clocks or hanging disks. The timers of a paused node keep running.
//
// # Running it
//
//	make swarm SEEDS=5000 FROM=100000
//	KGS_SWARM_SEED=17 KGS_SWARM_SEEDS=1 go test ./test/swarm -v
//	make mutants ARGS=-swarm
//
// A seed takes about 0.15 s of CPU time. make test runs 24 seeds, and .ci/run runs 300. After a change to how kgs
// uses raft, run several thousand new seeds. A failure prints its steps, and a command that repeats the seed until
// it fails again. KGS_TEST_LOG=debug adds the nodes' logs.
//
// # Files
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
