// Package disk simulates the disks of nodes, and records what raft writes to them. It knows nothing of processes
// or the network.
//
// A Disk is Pebble's crashable file system in memory, with the product's write-ahead log on it. Its Faults make
// writes hang, fail or stop halfway, and Crash returns what a power loss leaves.
//
// Each disk has a Mirror of its log. The mirrors of a cluster report to one Archive, which checks raft's rules
// for entries and votes, and assembles the committed log for the judges.
package disk
