// Package erasure removes the old text of deleted and edited links from a node's disk. It keeps this promise:
//
//	P17. Ten days after a link was deleted or edited, no file in a running node's data directory holds its former
//	target, rules, title, tags or password hash, and their space is free again.
//
// Each node has an [Eraser]. An erasure rewrites the node's state (store.DB.Erase), and then drops the start of its raft
// log. The state comes first, because rewriting it may reveal damage that only the log can repair. No row changes, so
// the nodes need not agree on anything. They only take turns, so that at most one of them is slowed down.
//
// # The schedule
//
// The state machine records when links have changed. For a link that is deleted on day 0:
//
//	day 1   The last retry of an earlier request may log the link's text again.
//	day 2   The answers that were stored for retries are gone.
//	day 8   The erasure is due. It drops the log entries that are a week old, and so those of day 1.
//	day 9   The latest start, because a node erases at most once a day.
//	day 10  A node that has still not erased is reported as overdue.
//
// A week of the log stays, because a log can rebuild a damaged state, and reveals rollbacks. An admin can give that up
// with a compaction ([Compactor]), which is the same erasure for everything before an index.
//
// # Invariants
//
// The log keeps the node's last applied entry, with which raftnet/fork.go notices a rollback. So each erasure begins
// with an empty entry, and drops only earlier entries. Waiting for that entry also proves that the node has caught up.
//
// Apart from that, the log is cut as raft cuts it: only below a snapshot, and not below what a joining node needs. So
// repairs, rejoins and the rules of package identity find a log as in any busy cluster.
//
// A node's record of its erasures holds only for the files that the node has erased. A state from another node may
// contain old text again, so it voids the record.
//
// Tests: TestP17 in test/cluster/erasure.
package erasure
