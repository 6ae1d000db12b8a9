package restore

import (
	"bytes"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// current is the state that a restore replaces: that of its entry, or a view in the background.
type current struct {
	rows   schema.Reader
	state  *pb.ClusterState
	spaces []*pb.Keyspace
	index  uint64         // of the restore's entry
	job    *pb.RestoreJob // nil if the restore has none
	tx     *txn.Txn       // nil in the background
	paced  *pacedRows     // the same as rows in the background, otherwise nil
}

func (c current) inBackground() bool { return c.tx == nil }

// burnedRow returns a row of used_keys that marks the positions (key numbers) up to end as burned, which means that
// their keys are never issued.
//
// The row must name the log entry that burned the keys. A restore normally spans several entries, from BeginRestore
// to RestoreBackup, and the row names the first of these (c.job). It cannot name the last, because a replica may
// build the row in the background, before that entry exists. If the restore has no BeginRestore, the row names the
// entry with RestoreBackup.
func (c current) burnedRow(end uint64) *pb.Used {
	if j := c.job; j != nil {
		return &pb.Used{
			To:      end,
			Purpose: schema.PurposeBurned,
			Node:    j.Leader,
			Term:    j.Term,
			Index:   j.Index,
			Time:    j.Time,
		}
	}
	return &pb.Used{
		To:      end,
		Purpose: schema.PurposeBurned,
		Node:    c.tx.Node,
		Term:    c.tx.Term,
		Index:   c.tx.Index,
		Time:    c.state.Clock,
	}
}

// tombstone returns the row that marks a link as deleted by the restore. The row keeps the link's key reserved.
//
// The row needs a time of deletion. That cannot be the end of the restore, because a replica may build the row
// earlier, in the background. So it is the time at which the restore began (c.job), or the link's time of creation if
// that is later. If the restore has no job, that is, no BeginRestore, it is the current time.
func (c current) tombstone(link *pb.Link) *pb.Link {
	at := c.state.Clock
	if c.job != nil {
		at = max(c.job.Time, link.CreatedAt) // the link may be younger than the job
	}
	return schema.Tombstone(link, at, c.state)
}

func (c current) uses(version uint32) bool { return cmdset.Of(c.state) >= version }

// isBehind reports whether the backup with header h is newer than the cluster's log. h comes from this same
// cluster, so true means that the cluster has lost log entries.
//
// isBehind compares two counters: the log index, and NextLease, which counts the batches of reserved keys. The
// cluster's counters keep growing during the restore, which can hide the loss. For example, the backup was taken at
// index 1,000, and the log ends at 990. Uploading the backup adds 50 entries, so the log now seems to be ahead.
// isBehind therefore also checks the values that the counters had when the restore job began.
func (c current) isBehind(h *pb.BackupHeader) bool {
	if job := c.job; job.GetNextLease() != 0 && (lostlog.IsLonger(h, job.Index-1, job.EmptyEntries) || h.NextLease > job.NextLease) {
		return true
	}
	return c.uses(cmdset.Recoveries) && lostlog.IsAhead(h, c.state, c.index)
}

// step counts work that reads no current rows. If it returns false, rows has an error.
func (c current) step() bool { return !c.inBackground() || c.paced.step() }

// hasSpaces reports whether this cluster has all of these key spaces with the same keys at the
// same positions.
func (c current) hasSpaces(rows []*pb.Keyspace) bool {
	for _, row := range rows {
		own := find(c.spaces, row.Id)
		if own == nil ||
			own.Name != row.Name ||
			own.Redeemable != row.Redeemable ||
			own.Standalone != row.Standalone ||
			spacerow.Space(own) != spacerow.Space(row) ||
			!bytes.Equal(own.PermutationKey, row.PermutationKey) {
			return false
		}
	}
	return true
}

// isPristine reports whether this cluster has never issued a key or created a link.
//
// While a restore is still being prepared in the background, isPristine ignores keys, and checks only for links. At
// that stage, the state does not show whether keys were issued: the leader has reserved keys for its buffer, and
// these are recorded as used even if nobody has received them. The leader gives the unissued keys back just before it
// completes the restore, and from then on isPristine checks the keys as well.
func (c current) isPristine() bool {
	if c.hasUsedKeys() && !c.inBackground() {
		return false
	}
	links := false
	c.rows.Scan(store.Links, nil, nil, func(_, _ []byte) bool {
		links = true
		return false
	})
	return !links
}

// hasUsedKeys reports whether a key may have been issued, burned or claimed.
func (c current) hasUsedKeys() bool {
	return slices.ContainsFunc(c.spaces, func(row *pb.Keyspace) bool {
		return row.Used > 0 && row.Seal != pb.Keyspace_SEALED
	})
}
