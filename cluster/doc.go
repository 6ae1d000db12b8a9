// Package cluster runs one node of kgs inside your program. The nodes of a cluster replicate their
// state with raft, and each of them issues unique keys and serves short links.
//
// # Embedding a node
//
// Call [Open] in each process. Every node has its own NodeID, DataDir and ClusterAddr, and all
// have the same InitialCluster:
//
//	node, err := cluster.Open(cluster.Config{
//		NodeID:      "n1",
//		DataDir:     "/var/lib/myapp/kgs",
//		ClusterAddr: "10.0.0.1:9080",
//		InitialCluster: map[string]string{
//			"n1": "10.0.0.1:9080",
//			"n2": "10.0.0.2:9080",
//			"n3": "10.0.0.3:9080",
//		},
//		Logger: hclog.Default(),
//		Fatal:  func(err error) { log.Fatal(err) },
//	})
//	if err != nil {
//		return err
//	}
//	defer node.Close()
//
//	keys, err := node.TakeKeys(ctx, cluster.TakeRequest{Count: 1})
//	if err != nil {
//		return err
//	}
//	fmt.Printf("%s\n", keys.Bytes)
//
// A new cluster returns [ErrNotInitialized] until an admin either confirms that it should start empty, or restores
// a backup. So give your program a command that calls [Node.Init]. For temporary data, set Config.AutoInit instead.
//
// Set Logger and Fatal. By default the node logs nothing, and your program is not told when the
// node is removed or cannot go on. Unless you also set TLS, any host that reaches ClusterAddr is
// trusted as a node, so keep that port on a private network.
//
// Open does not wait for the other nodes. A request waits until the cluster has a leader, so give the
// request's context a deadline. Any node accepts any request. Call [Node.Close] before the program exits, so
// that a leader gives back the keys in its memory and hands over to another node.
//
// The example in example_test.go runs three nodes in one process. The code that calls a [Node] is called a front
// end. For example, package httpapi is the front end that serves the HTTP API.
//
// # A request for keys
//
// A key space is a set of keys with one alphabet and format; "" names the default one. [Node.TakeKeys] issues
// keys from a key space, with a receipt that lets the caller return unused keys.
//
// Such a request normally writes nothing to the log. The leader reserves (leases) keys in advance: one log entry
// marks many keys as used, by moving them to the table used_keys. The leader then hands these keys out from a
// buffer in memory (package keybuf). A follower forwards the request to the leader (package forward). Three kinds
// of request need a log entry of their own: requests for voucher codes, very large requests, and requests whose
// retry must get the same keys.
//
// # A write
//
// A write is a command for the state machine. The node that receives it gives it a request id and forwards it to
// the leader. After an election, the node sends it again to the new leader. The leader adds a key if the command
// creates a link, and combines all waiting commands into one log entry. The node answers once it has applied that
// entry itself.
//
// # A read
//
// Every node answers reads from its own state. For a linearizable read, the node first gets a read index from
// the leader, and waits until it has applied that index.
//
// # Safety
//
// Safety does not depend on a node's view of the cluster being up to date:
//
//   - A leader gets keys for its buffer only through a committed log entry, which moves them to used_keys. So two
//     nodes that both believe they lead still have different keys in their buffers.
//   - A write that may have reached the log is never reported as failed. It is retried with its
//     request id. If the outcome is unknown at the deadline, the answer is UnknownOutcomeError.
//   - A node that has lost its data directory has forgotten its votes and its log. So it may not vote again under
//     its former identity (package internal/storage/identity).
//
// A network partition cannot split a cluster into two that both serve, but a recovery can. A recovery is for a
// cluster that has lost its majority: an admin makes one surviving node the only member. If a majority of the old
// nodes runs again later, it serves as a second cluster. As soon as the two clusters reach each other, one of them
// stops. It reports the keys that it issued, so that the other does not issue them again. See docs/recovery.md.
//
// Nodes trust each other. The front end that receives a request decides whether the caller may make it. When the
// request is a write, the leader checks only the caller's token again.
//
// # Design decisions
//
//   - To recognize a retry, the state machine must remember the answer to each command. To keep that memory small,
//     a node numbers its commands within a session, and each command also acknowledges earlier answers. For
//     example, command 10 may say that the node has received all answers up to number 7. The state machine then
//     forgets those answers, and so remembers only the commands in flight.
//   - Keys that are requested with an Idempotency-Key do not come from the buffer, because a retry must get the
//     same keys. One log entry both leases these keys and stores the answer for retries.
//   - A node acknowledges a write only after it has applied the write itself, so that the client's next read sees
//     the write. If the node cannot apply the write before the deadline, it reports the outcome as unknown,
//     although the write succeeded.
//   - A removed node calls Config.Fatal with the reason. In kgs serve, that ends the process.
//   - If a token id is unknown on this node, the node catches up and looks again: the token may have been
//     created through another node. A revoked token cannot change anything, because the leader checks each
//     change. The token can still read on a node that has not applied the revocation yet.
//   - If fewer than a majority of the voters have free disk space, the leader refuses commands before it proposes
//     them, so they certainly have no effect. The leader keeps leading, and reads still work. The refusals begin
//     before the disks are completely full, to leave room for raft's own entries and for commands that were already
//     accepted.
//   - If a disk fills up anyway, the node waits for space when it flushes its state (package store), or stores
//     raft's term and vote (package raftlog). The node stops with ErrDiskFull only if a sync fails, or if it starts
//     on a full disk. The process should then open the node again.
//
// # The internal packages
//
// A Node connects the replicated state machine (package fsm), its store and hashicorp/raft to the network.
// The Node only assembles the parts and offers their API. Each part is a package that owns its state, in one
// of these folders of internal. A folder imports only from itself and from those below it.
//
//	admin    what operators use: tokens, restores, recovery and metrics
//	control  keeps the cluster running: members, failover, health, clocks and background work
//	core     the key service: issues keys, and carries writes and reads
//	network  connections, RPCs and raft's transport
//	storage  the data directory: the node's identity, raft's log and snapshots
//
// Start reading with these packages in core:
//
//	issuer   leases keys through the log; its comment explains why no key is issued twice
//	keybuf   the leader's buffer of leased keys
//	forward  takes a follower's requests to the leader, and retries them across elections
package cluster
