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

// burnedRow returns the value for a row of used_keys that marks a range of keys as burned: they are never issued. The
// argument is the position (key number) at which the range ends.
//
// The row records which log entry burned the keys. Normally, that is BeginRestore, the first entry of the restore
// (c.job). The last entry, RestoreBackup, may not exist yet when a replica builds the row in the background. So the
// row names RestoreBackup only if the restore had no BeginRestore.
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
// The row's time of deletion is the time at which the restore began (c.job), or the link's time of creation if that
// is later. The end of the restore would not work, because a replica may build the row earlier, in the background. A
// restore without the command BeginRestore has no job, and uses the current time.
func (c current) tombstone(link *pb.Link) *pb.Link {
	at := c.state.Clock
	if c.job != nil {
		at = max(c.job.Time, link.CreatedAt) // the link may be younger than the job
	}
	return schema.Tombstone(link, at, c.state)
}

func (c current) uses(version uint32) bool { return cmdset.Of(c.state) >= version }

// isBehind reports whether this cluster has lost log entries, as shown by one of its own backups that is newer than
// its log. h is the backup's header.
//
// The backup is newer if it has a higher log index or a higher NextLease, which counts the batches of reserved keys.
// But the cluster's values keep growing during the restore, which can hide the loss. For example, the backup was
// taken at index 1,000, and the log ends at 990. Uploading the backup adds 50 entries, so the log now seems to be
// ahead. isBehind therefore also compares the backup with the cluster's values from the start of the restore.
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
// While a restore is being prepared in the background, isPristine checks only for links. Keys would give a false
// alarm, because the keys in the leader's buffer are recorded as used even if nobody has received them. The leader
// gives these keys back just before it completes the restore, and isPristine then checks for keys too.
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
