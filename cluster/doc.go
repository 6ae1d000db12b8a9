// Package cluster is one node of kgs. It connects the replicated state machine (package fsm),
// its store and hashicorp/raft to the network, and serves the front end. To learn how it works,
// read the files in the order in which a request passes through them.
//
// # The write path
//
//	service.go       CreateLinks, TakeKeys, ...: the API for front ends; keyspaces.go, keys_return.go
//	retry.go         retries on the leader, through elections
//	leader.go        the leader is this node (localleader.go) or another one (remoteleader.go)
//	localleader.go   adds keys to new links (prepare.go, keys_handout.go), and repeats transient refusals
//	proposer.go      combines waiting commands into one log entry (group commit)
//
// leaderwatch.go tracks which node leads. A remote leader gets the commands of several requests in one
// RPC (batcher.go). It answers those that must wait for keys separately (spacequeue.go).
//
// Then raft replicates the entry. Followers write it in parallel with the leader (raftnet),
// and fsm.Machine applies it. A node acknowledges a write only after it has applied the entry
// itself (awaitOwn), so a client that stays on one node sees its own writes.
//
// # The read path
//
// reads.go calls catchUp with the requested read level. readindex.go determines the log index
// that the read must see. All waiting reads share one round, in which a majority confirms the
// leader (raftnet). Then the node answers from its own state machine.
//
// # The leader
//
//	leadership.go          a term of leadership: the barrier, then the tasks that only the leader runs
//	leadership_lost.go     counts and explains each loss of leadership
//	failover.go            starts an election as soon as the leader's process has died
//	transfer*.go           transfers leadership without losing buffered keys; chooses the next leader
//	version*.go            enables newer commands once all members support them
//	lists.go               lists of links and tags, and the builds of their indexes
//	webhooks.go            webhooks, and the leader's work on their queues
//	keyspaces_aliases.go   new key spaces claim existing aliases that are among their keys
//	clock.go               the cluster's time; keeps nodes with a wrong clock from leading
//	restore.go             a restore, during which no keys are issued
//
// # Keys
//
//	keys_buffers.go        the leader's key buffers, one for each key space
//	keys_lease.go          fills the buffers; keys_encode.go turns positions into keys
//	keys_handout*.go       hands out keys from a buffer, on this node or through another one
//	keys_putback.go        puts a key back into the buffer if its link was not created
//	keys_deposed.go        returns buffered keys after leadership was lost
//	keys_return.go         takes back keys that a client returns
//
// # Members
//
//	members.go             join and remove; members_change.go allows one change at a time
//	members_promote.go     non-voters become voters once they have caught up
//	members_leave.go       a member finishes its requests before it is removed
//	members_dead.go        removes members that do not answer
//	members_readmit.go     a node that an admin has removed stays out until it is readmitted
//	members_address.go     the address of a node that joins or moves
//	members_health.go      whether a voter can store new entries
//	status.go              who leads, who lags, who is unreachable
//
// # Safety
//
// Safety does not depend on a node's view of the cluster being up to date:
//
//   - A key is in used_keys before it is in a buffer, so two nodes that both believe they lead
//     still issue different keys.
//   - A write that may have reached the log is never reported as failed. It is retried with its
//     request id. If the outcome is unknown at the deadline, the answer is UnknownOutcomeError.
//   - A cluster cannot split into two clusters: see internal/life.
//
// # After a start
//
// The state on disk may be older than what the node has acknowledged. catchup.go defines what
// the node may conclude from it until it has caught up.
//
// # Tokens
//
// tokens.go tells a front end what the bearer of a token may do, using the state in memory. For
// each change, the leader checks the token again. tokens_admin.go creates the first admin token.
// Nodes trust each other otherwise: they forward what a front end has authorized.
//
// # Backup and restore
//
// backup.go: any node can write a backup, and any node can accept one for a restore. It
// verifies the file (restore_upload.go), records a job, and writes the file to the log in parts
// (restore_job.go). Every node then builds the new state in the background (restore_prepare.go).
// Whichever node leads proposes the switch when they are ready, or aborts the job (restore_lead.go).
// Package fsm documents what a restore does and why it never causes a key to be issued twice.
//
// # Lower layers
//
//	node.go                start and stop, in order
//	life.go                what internal/life needs of the node
//	formation.go           the initial state of a new cluster; register.go records each node in it
//	datadir*.go            the data directory: identity, state, log and snapshots
//	replay.go              applies committed entries that the state lacks
//	recover.go             continues with one node after a majority was lost for good
//	rejoin.go              replaces a damaged data directory
//	network.go             the network that a node uses
//	disk_full.go           how the leader and elections react to full disks
//	follower_lag.go        how far this node's state may lag behind the leader's
//	health.go              readiness
//	metrics*.go            metrics of the node
//
// These are packages of their own, in internal. Each row may use the rows below it.
//
//	delays        warns about slow disks, late heartbeats and CPU starvation
//	life          a node's life: new, joining, member, removed, refused
//	raftnet       raft's transport
//	rpc           calls between nodes
//	mux           one port for raft and RPC: the handshake with identities, TLS (package certs)
//	identity      who a node is, and whom it accepts
//	repair        new files for raft, from the state and what is left of the log
//	snapshots     raft's snapshot store; a node's own snapshots copy no data
//	raftlog       raft's log, guarded against a disk that hangs, fails or is full
//	disk          free disk space, and a ballast file that can be released; file helpers
//	pinned        keeps writes in the locked directory, whatever is mounted over its path
//	keybuf        the leader's buffer of keys that are ready to be issued
//	ctxlock       a mutex with a deadline
//	raftmetrics   metrics of raft
//
// # Design decisions
//
//   - Each command carries a session, a number, and the number below which all commands of the
//     session have been answered. So the state machine only remembers commands in flight, not
//     minutes of traffic.
//   - Keys taken with an Idempotency-Key do not come from the buffer. They are leased in the
//     log entry that stores the answer.
//   - A front end waits until its own replica has applied a write before it acknowledges it. If
//     that does not happen before the deadline, the outcome is reported as unknown, although
//     the write succeeded: otherwise the client might not see its own write.
//   - The process of a removed node ends, and says why.
//   - If a token id is unknown on this node, the node catches up and looks again: the token may
//     have been created through another node. A revoked token cannot change anything from then
//     on, because the leader checks it. It can still read on a node that has not applied the
//     revocation yet.
//   - If fewer than a majority of the disks have space, the leader keeps leading and refuses
//     commands before they are proposed. So refused commands certainly had no effect, and reads
//     still work. A reserve remains for raft's own entries and for the writes of commands that
//     were accepted before.
//   - Writes that fail on a full disk anyway wait for space: the flushes of the state in store,
//     raft's term and votes in guardedStable. Only a failed sync, or a start on a full disk,
//     ends with ErrDiskFull. Then the process should open the node again.
package cluster
