// Package raftlog stores raft's log. It guards the log against a disk that hangs, fails or is full: writes return
// in time, and the log always contains exactly what raft believes that it contains.
//
// # How a node notices a lost file
//
// A node that has forgotten a log entry or a vote must not vote again. So each of its files records something about
// the other files, and the node compares them at startup. If the log or the vote is missing or outdated, the node
// refuses to start, and changes no file.
//
//   - raft/log/*.wal holds the log entries, in numbered batches with checksums. The entries also reveal a loss in
//     vote.db, because a node stores a term there before it stores an entry of that term. So vote.db has lost data
//     if it is missing, or if its term is earlier than the last entry's.
//   - raft/vote.db holds the term and the vote. Each write to this file also records the log's id and the number of
//     the log's last batch. With these, the node notices a log that belongs to another node, or that ends too
//     early.
//   - raft/last-write holds the sequence numbers of the last batch and the last vote. They show whether the log or
//     vote.db has lost its latest write.
//   - node.json holds the node's identity, and history.json holds a copy (package identity). A node that has a
//     cluster id must also have a log, so the node notices if its whole log was deleted. A node that has lost both
//     node.json and history.json also refuses to start.
//
// The check has two limits. First, kgs never syncs last-write, so after a power loss that file may be 30 seconds
// out of date. If the log's writes from those seconds are damaged, the node mistakes them for writes that the power
// loss interrupted, and drops them. Second, if last-write is missing, the node still starts, but cannot detect that
// the end of its log is lost.
package raftlog
