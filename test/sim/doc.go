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
// Packages mistakes and rollbacks have worlds of their own, for admins' mistakes and for disks that are set back.
//
// A seed fixes the faults, their times and the clients' choices; the order in
// which goroutines run inside one instant is Go's. So a failing seed usually
// fails again, but not always at the same request.
//
// What this cannot show: a process that is frozen while its own clock goes on
// (all goroutines of a bubble share one), the bbolt log of older versions, real sockets. Package
// chaos has those.
package sim
