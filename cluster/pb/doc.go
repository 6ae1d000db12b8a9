// Package pb has the messages that the nodes of a cluster exchange, besides those of raft.
// The .proto files define them, and make proto generates the Go code.
//
// Programs should not import this package: its names may change in any release.
package pb
