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
// A new cluster returns [ErrNotInitialized] until an admin says that it is new, or restores a backup. So give
// your program a command that calls [Node.Init]. For temporary data, set Config.AutoInit instead.
//
// Set Logger and Fatal. By default the node logs nothing, and your program is not told when the
// node is removed or cannot go on. Unless you also set TLS, any host that reaches ClusterAddr is
// trusted as a node, so keep that port on a private network.
//
// Open does not wait for the other nodes. A request waits until the cluster has a leader, so give the
// request's context a deadline. Any node accepts any request. Call [Node.Close] before the program exits, so
// that a leader gives back the keys in its memory and hands over to another node.
//
// The example in example_test.go runs three nodes in one process. The code that calls a [Node] is
// its front end. Package httpapi is one, and adds the HTTP API.
//
// # A request for keys
//
// A key space is a set of keys with one alphabet and format; "" names the default one. [Node.TakeKeys] issues
// keys from a key space, with a receipt that lets the caller return unused keys.
//
// Such a request normally writes nothing to the log. The leader leases keys in advance: one log entry moves
// many keys to the table used_keys. The leader then hands these keys out from a buffer in memory (package
// keybuf). A follower forwards the request to the leader (package forward). Three kinds of request need a log
// entry of their own: those for voucher codes, very large ones, and those whose retry must get the same keys.
//
// # A write
//
// The node gives the command a request id and forwards it to the leader, and to the next leader after an
// election. The leader adds a key if the command creates a link, and combines all waiting commands into one
// log entry. The node answers once it has applied that entry itself.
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
//   - A key is in used_keys before it is in a buffer, so two nodes that both believe they lead
//     still issue different keys.
//   - A write that may have reached the log is never reported as failed. It is retried with its
//     request id. If the outcome is unknown at the deadline, the answer is UnknownOutcomeError.
//   - A node that has lost its data directory does not vote in place of its former self: see
//     internal/storage/identity.
//
// A network partition cannot turn a cluster into two, but a recovery can. A recovery makes one node the only
// member. If the nodes that it left behind run again and are a majority, both sides can serve until they
// reach each other. Then one side stops, and reports its keys so that the other side does not issue them. See
// docs/recovery.md.
//
// Nodes trust each other: they forward what a front end has authorized. For each change, the leader only
// checks the token again.
//
// # Design decisions
//
//   - Each command carries a session, a number, and the number below which all commands of the
//     session have been answered. So the state machine only remembers commands in flight, not
//     minutes of traffic.
//   - Keys taken with an Idempotency-Key do not come from the buffer. They are leased in the
//     log entry that stores the answer.
//   - A front end waits until its own replica has applied a write before it acknowledges it. If the replica
//     is too slow for the deadline, the outcome is reported as unknown, although the write succeeded.
//     Otherwise the client might not see its own write.
//   - A removed node calls Config.Fatal with the reason. In kgs serve, that ends the process.
//   - If a token id is unknown on this node, the node catches up and looks again: the token may have been
//     created through another node. A revoked token cannot change anything, because the leader checks each
//     change. The token can still read on a node that has not applied the revocation yet.
//   - If fewer than a majority of the voters have disk space, the leader keeps leading and refuses commands
//     before they are proposed. So refused commands certainly had no effect, and reads still work. A reserve
//     remains for raft's own entries and for the writes of commands that were accepted before.
//   - If the disk fills up anyway, two kinds of write wait for space: flushes of the state (package store),
//     and raft's term and vote (package raftlog). Only a failed sync, or a start on a full disk, ends with
//     ErrDiskFull. Then the process should open the node again.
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
// Read core first, and there these packages:
//
//	issuer   leases keys through the log; its comment explains why no key is issued twice
//	keybuf   the leader's buffer of leased keys
//	forward  takes a follower's requests to the leader, and retries them across elections
package cluster
