// Package cluster is one node of kgs. It connects the replicated state machine (package fsm), its store and
// hashicorp/raft to the network, and serves the front end.
//
// A Node only assembles the parts and offers their API. Each part is a package in internal, which owns its state.
//
// # A write
//
//	writes      numbers the command, and later waits until this node has applied it
//	forward     sends it to the leader, and to the next one after an election
//	issuer      gives a new link its key; its comment explains why no key is issued twice
//	propose     combines all waiting commands into one log entry
//	raftnet     sends the entry to the followers while raftlog writes it
//
// # A request for keys
//
// Package keyrequests asks the leader's issuer for keys from its buffer, and adds a receipt. That writes nothing to the log.
//
// # A read
//
// Every node answers reads from its own state. For a linearizable one, package reads first gets a log index
// from the leader, and waits until this node has applied it.
//
// # The leader
//
//	leadership  when a node serves as the leader
//	transfer    moves leadership without losing a key
//	failover    starts an election as soon as the leader's process has died
//	membership  who is a member, and who may vote
//	upgrade     enables newer commands once all members support them
//	upkeep      builds indexes, claims aliases and cleans up the queues of webhooks
//	fulldisk    what the leader does while disks are full
//	clocks      keeps a wrong clock out of the log
//
// # A node's life
//
//	datadir     the files of a node
//	identity    who a node is, and whom it accepts
//	health      whether it is ready to serve, and fit to lead
//	life        new, joining, member, removed or refused
//	formation   the first state of a new cluster
//	restores    takes a backup to all nodes
//	recovery    continues after a majority or a log was lost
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
// Nodes trust each other: they forward what a front end has authorized. For each change, the leader only checks
// the token again.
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
//     raft's term and votes in raftlog. Only a failed sync, or a start on a full disk,
//     ends with ErrDiskFull. Then the process should open the node again.
package cluster
