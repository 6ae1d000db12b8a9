package restore

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/codes"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// fillCodes writes the table of voucher codes into the new state that the restore is building. That table must end up
// with the redemptions and revocations of both the cluster and the backup. So fillCodes first copies the cluster's
// rows. Then it looks for rows of the backup that record something that the cluster lacks, and stores each of these
// under a temporary key. finishCodes later merges them into the cluster's rows.
//
// If the restore replaces the cluster's key spaces with the backup's, fillCodes just copies the backup's rows. Such
// a restore is only allowed if the cluster has issued no voucher codes.
func (f *filler) fillCodes(t store.Table) error {
	if f.undone.adopted {
		return f.copyBackup(t)
	}
	if err := f.copyCurrent(t); err != nil {
		return err
	}
	return f.eachBackupRow(t, func(key, value []byte) error {
		if aside := codes.PendingKey(f.now.rows, key, value); aside != nil {
			return f.put(t, aside, value)
		}
		return nil
	})
}

func (e *edit) followCode(t store.Table, key []byte) {
	if !e.undone.adopted {
		e.followRow(t, key)
	}
}

// finishCodes merges the rows that were set aside, and suspends redemptions if some may be lost.
func (e *edit) finishCodes(store.Table) {
	rows := make([]*pb.Keyspace, len(e.spaces))
	for i, s := range e.spaces {
		rows[i] = s.row
	}

	merger := codes.NewMerger(e.rows)
	e.note(merger.Finish(spacerow.Redeemable(rows), e.result.Adopted || e.ahead || e.result.Disaster))
	if e.ahead && !e.now.uses(cmdset.SparedCodes) {
		e.note(merger.RevokeExcluded(rows))
	}
}
