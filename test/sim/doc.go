// Package sim runs whole clusters in virtual time and kills their leaders by
// the thousand.
//
// A run is a synctest bubble with three to five nodes: package cluster with its
// raft, its log, its RPC and its HTTP front end, fsm and store with Pebble, all as they
// are shipped. Only what is below is replaced:
//
//	the network   test/memnet: links that are cut, delayed, narrow or lossy, each way
//	the disk      disk.go: Pebble's crashable file system in memory; log.go: writes
//	              and syncs of raft's log stall and fail on it
//	the clock     synctest's: an hour passes in seconds; nodes' clocks may jump;
//	              pauses.go: single goroutines stand still
//
// Clients work through the HTTP front ends: client.go, readers that go from node to
// node (watcher.go), and bearers of revoked tokens (intruder.go). In some profiles users do
// everything else (users.go, brand.go, receiver.go), and days go by in one step (ages.go). A nemesis
// (nemesis.go, faults.go, outage.go, admins.go, traps.go, failures.go, lulls.go)
// breaks one thing after the other; its
// schedule comes from the seed alone. Everything that a client saw, everything that was committed and what
// the nodes hold in the end goes to the judges (judge.go, package oracle).
//
// A seed fixes the faults, their times and the clients' choices; the order in
// which goroutines run inside one instant is Go's. So a failing seed usually
// fails again, but not always at the same request.
//
// What this cannot show: a process that is frozen while its own clock goes on
// (all goroutines of a bubble share one), the bbolt log of older versions, real sockets. Package
// chaos has those.
package sim
