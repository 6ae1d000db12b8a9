// Package pb has the commands of the raft log, their results, and the rows of the store's tables.
// The .proto files define them, and make proto generates the Go code.
//
// Programs should not import this package: its names may change in any release.
package pb
