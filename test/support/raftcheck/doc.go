// Package raftcheck checks raft's invariants from inside real nodes, while they run. Clients notice a broken
// invariant only if more goes wrong afterwards, so this finds a fault in far fewer histories.
//
// A [Judge] watches all processes of a test. It sees what raft stores, applies and installs, at the moment when
// raft does it. Nothing is polled, so no check depends on timing. The constants of type [Check] list the rules.
//
// Raft knows a member by its id, but its proof is about disks. So each place in a member list is a seat, which
// belongs to the disk that the leader's state named when it wrote the list. A founder's seat belongs to the
// first disk that uses it. Only that disk counts for a majority.
//
// A cluster with another id, or after a forced recovery, has a history of its own.
//
// Package disk checks that logs match, and that no disk changes its vote.
package raftcheck
