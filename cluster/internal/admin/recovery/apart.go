package recovery

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// This file decides whether a node that rejoins its cluster must first report the keys and voucher codes in its old
// data directory. The cluster burns the reported keys: it marks them as used for good.
//
// A node must report if it has served clients apart from its cluster, as in a split brain. Otherwise the cluster
// would issue the same keys again. Invariant: such a node reports before it moves its old data directory aside,
// provided that the directory is readable.
//
// Other nodes should not report, because a needless report wastes keys. For example, a caller takes 50,000 keys, an
// admin takes a snapshot of a follower's VM, and the caller gives the keys back for reuse. If the follower later
// rejoins from that snapshot and reports, the cluster can burn all 50,000.
//
// A node always reports if it is known to have lost a split brain, or to have belonged to another cluster.
// Otherwise the node compares its old log with the leader's log, by two rules:
//
//   - The leader has the old log's last entry, and therefore all earlier entries. The node does not report.
//   - The old log has a committed entry, and the leader has a different entry at that index. The node has served
//     apart, and reports.
//
// Sometimes neither rule applies: the leader has truncated that part of its log, or the old log's last entries may
// never have been committed. The node then reports in these cases:
//
//   - The node was stopped because of a stale copy of a data directory, or an admin used --force.
//   - Most voters in the node's old member list no longer run in the cluster, so they could have served on their
//     own. That is true of a copy of n1 from the time when n1 was the only voter, but not of one follower of three.
//
// These cases can make a node report although it was only started from a stale copy, and never served. That cannot
// be avoided, because a node that must report can look exactly the same. Suppose that a majority was rolled back,
// and one follower stayed intact. That follower must report, because it alone knows the keys that were issued
// before the rollback. Yet it can have the same terms and member list as a stale copy.
//
// Two rare cases remain.
//
// First, an old log can mix entries from both sides of a split brain. The leader may then have the last entry but
// not the earlier ones, so the first rule fails. Normally logs cannot mix, because a node stops before a leader
// overwrites an entry that the node has applied (raftnet/fork.go). But if both sides elected a leader in the same
// term, raft sees no conflict, because it compares only indexes and terms. It appends one side's entries to the
// other's, and the node's state ends up different from the leader's. So a node whose state has diverged always
// reports. That check misses a mixed state that a snapshot from the leader has already replaced.
//
// Second, a needless report can make the cluster suspend the redemption of voucher codes. A report lists only the
// newest 10,000 redemptions. If the cluster has none of these, it assumes that it lacks older redemptions too
// (codes.Reader.Lacks). That assumption is wrong if the cluster once lost more than 10,000 redemptions, and an
// admin repeated them all. The cluster then lacks nothing, but the repeated redemptions have new timestamps, and so
// do not match the report.
//
// Tests: TestP1_AnOldCopyReportsItsKeys, TestP1_AnOutrunNodeKeepsItsLog, TestP1_ADivergedNodeReportsItsKeys and
// TestP14_AnOrdinaryRejoinCostsNothing in test/cluster/membership.

// logEnd is what a directory's log says about its latest history.
type logEnd struct {
	last      entryID  // of the last entry with commands
	committed entryID  // of the last such entry that is known to be committed
	voters    []string // their disk ids; "" for an unknown one
	diverges  bool     // the state differs from a leader's hash in the log
}

// entryID identifies an entry. It is zero if the log has no such entry.
type entryID struct {
	index uint64
	hash  []byte
}

// indexes returns the entries that the leader should look up. e may be nil.
func (e *logEnd) indexes() []uint64 {
	if e == nil {
		return nil
	}
	return []uint64{e.last.index, e.committed.index}
}

// mustReport decides whether a directory reports to the cluster that has replaced it. end is nil if the
// directory is unreadable. why is the directory's refusal, if it has one.
func mustReport(id *identity.File, end *logEnd, why *identity.Refusal, cluster *clusterpb.JoinResponse) bool {
	isInDoubt := id.IsRejoinForced() || why.Has(identity.StaleCopy)
	switch {
	case why.Has(identity.OtherLineage): // it may also have the reports of a third side
		return true
	case end == nil:
		return isInDoubt
	case why.Has(identity.OtherCluster): // either cluster may have restored a backup of the other
		return true
	case end.diverges:
		return true
	}

	if hash, isKnown := cluster.EntryHashes[end.last.index]; isKnown && bytes.Equal(hash, end.last.hash) {
		return false
	}
	if hash, isKnown := cluster.EntryHashes[end.committed.index]; isKnown && !bytes.Equal(hash, end.committed.hash) {
		return true
	}
	return isInDoubt || hasMajorityApart(end.voters, cluster.RunningVoters)
}

// hasMajorityApart reports whether those voters of a directory that do not run in the cluster are a
// majority. All arguments are disk ids.
func hasMajorityApart(voters, running []string) bool {
	apart := slices.DeleteFunc(slices.Clone(voters), func(disk string) bool { return slices.Contains(running, disk) })
	return len(apart) > len(voters)/2
}

// readLogEnd returns the end of a directory's log, or nil if the directory is unreadable.
func readLogEnd(ctx context.Context, m Member, id *identity.File) *logEnd {
	d, closeDir := m.dir(ctx, id)
	defer closeDir()

	stopped := &Stopped{dir: d}
	for _, step := range []func() error{d.GuardDisk, d.Open, stopped.readLog} {
		if step() != nil {
			return nil
		}
	}

	end := &logEnd{diverges: stopped.findDivergence() != nil}
	for _, member := range stopped.members.Servers {
		if member.Suffrage == raft.Voter {
			end.voters = append(end.voters, stopped.rows[string(member.ID)].GetDiskId())
		}
	}

	committed, committedErr := d.LastCommitted()
	var lastErr, entryErr error
	end.last, lastErr = entryAtOrBefore(d, stopped.last.Index)
	end.committed, entryErr = entryAtOrBefore(d, committed)
	if errors.Join(committedErr, lastErr, entryErr) != nil {
		return nil
	}
	return end
}

// entryAtOrBefore identifies the last entry with commands, up to an index. Such an entry has its leader's
// time, whereas raft's own entries can be the same in two histories.
func entryAtOrBefore(d *datadir.Dir, index uint64) (entryID, error) {
	for ; index > 0; index-- {
		var entry raft.Log
		if err := d.Logs.GetLog(index, &entry); errors.Is(err, raft.ErrLogNotFound) {
			break
		} else if err != nil {
			return entryID{}, err
		}

		if entry.Type == raft.LogCommand {
			return entryID{index: index, hash: raftlog.Hash(&entry)}, nil
		}
	}
	return entryID{}, nil
}
