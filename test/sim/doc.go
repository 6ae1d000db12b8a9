// Package sim runs whole clusters in virtual time and kills their leaders by
// the thousand.
//
// A run is a synctest bubble with three to five nodes: package cluster with its
// raft, its log, its RPC and its HTTP front end, fsm and store with Pebble, all as they
// are shipped. Only what is below is replaced:
//
//	the network   test/support/memnet: links that are cut, delayed, narrow or lossy, each way
//	the disk      package disk: files in memory whose writes and syncs stall and fail
//	the clock     synctest's: an hour passes in seconds; nodes' clocks may jump, and
//	              single goroutines may stand still
//
// A world holds the nodes and their processes. Clients work through the HTTP front ends, with the requests of
// package wire. So do readers that go from node to node, bearers of revoked tokens, a user of standalone key spaces, and
// an admin who excludes keys. In some profiles, other users do everything else (see also packages domains and shop), and
// days go by in one step. A nemesis injects one fault after the other; its schedule comes from the seed alone. The
// judges and package oracle get everything that a client saw, everything that was committed, and what the nodes hold
// in the end.
//
// Packages mistakes, rollbacks and callers have worlds of their own: for admins' mistakes, for disks that are set back,
// and for long sequences of legal requests.
//
// A seed fixes the faults, their times and the clients' choices; the order in
// which goroutines run inside one instant is Go's. So a failing seed usually
// fails again, but not always at the same request.
//
// What this cannot show: a process that is frozen while its own clock goes on
// (all goroutines of a bubble share one), the bbolt log of older versions, real sockets. Package
// chaos has those.
//
// # Running it
//
//	make sim SEEDS=250
//	KGS_SIM_SEED=17 go test ./test/sim -v
//	KGS_SIM_PROFILE=disks KGS_SIM_SEEDS=20 KGS_SIM_FROM=1000 go test ./test/sim -v
//
// The default is 18 seeds, of which make test runs two. A single seed also prints its schedule. Ninety seconds with
// about sixty faults take about ten seconds of CPU time. Each seed has a profile, which chooses its faults
// (profiles.go).
//
// # Limits
//
//   - Leaders do not jump, because that would hide repeated keys. Package rollbacks tests jumps.
//   - Reads from disks never fail, and there is no TLS and no older release.
//   - No client excludes keys that are longer than the key space's current keys. Only the tests of fsm do that.
//   - Nobody enters a link's password. Webhooks are not tested together with restores or recoveries.
//
// # Oracles
//
//   - Keys. All are distinct, and each leased key is held, buffered, returned or counted as lost. A retry is
//     refused exactly if its keys were returned or its codes revoked.
//   - Exclusions. An admin excludes keys that are buffered, next to be leased, or issued. No later request
//     receives one, unless it is a replay or a deposed leader serves it. Each one that a client has received
//     and kept is in maybe_issued. A code is revoked only if the request says so. Only a recovery may lose an
//     exclusion, and only one that the survivor lacks.
//   - Standalone key spaces. Two have the same form, and a third has that of default. Each has distinct keys
//     and its own sequence, and links and aliases ignore them.
//   - Counters. They add up to the size on every node. issued is the number of keys that clients have
//     received and kept. It may be lower by lost, and higher by the keys of requests that got no answer or
//     that a recovery lost.
//   - Vouchers. Orders race for codes, and exactly as many succeed as a code has uses. After a recovery, none
//     succeeds until the loss is accepted.
//   - Restored links. An admin can put back each link that was deleted or lost. Its key is not issued again,
//     and gets no second link. A key that a caller holds is refused, except after a recovery.
//   - Answers. One order of requests explains them all (Porcupine). Retries get equal answers, and each
//     request ends by its deadline.
//   - Replay. An independent model replays the committed log, and must reach the same answers and state.
//   - Raft. Package raftcheck checks its invariants from the inside, all the time.
//   - Replicas. All nodes have equal logs and states, and every acknowledged link.
//   - Progress. After the last fault, there is a leader within 2 s, a write within 3 s, and all nodes catch
//     up within 30 s. At the end, each node in turn must serve a read, which is retried for 3 s. If all disks
//     are slow, a failed leader has a successor within 30 s.
//   - Status. A node that is called healthy accepts a write, and writes go on without the nodes that may be
//     lost.
//   - Members. No node leads without a majority that has its data, and no intact member is refused.
//   - Features. Revoked tokens change nothing. Visit limits hold. A node may miss the extension of a link
//     only if the simulation has seen it without a leader for long, or if the visitor has waited until the
//     deadline. Watches and webhooks miss no event, and keep their order.
//   - Split brain. In package mistakes, one of two busy sides must always go on, and burn no more keys than
//     the loser has leased.
package sim
