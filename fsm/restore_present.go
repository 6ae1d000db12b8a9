package fsm

import (
	"bytes"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// present is the state that a restore replaces: that of the current entry, or a view in the background.
type present struct {
	rows   schema.Reader
	state  *pb.ClusterState
	spaces []*pb.Keyspace
	index  uint64         // of the restore's entry
	job    *pb.RestoreJob // nil if the restore has none
	paced  *pacedRows     // the same as rows in the background, otherwise nil
}

func (m *Machine) present() present {
	return present{rows: m.tx.Batch, state: m.tx.State, spaces: rowsOf(m.spaces), index: m.tx.Index, job: m.job().RestoreJob}
}

func (p present) uses(version uint32) bool { return cmdset.Of(p.state) >= version }

// isBehind reports whether a backup of this cluster is ahead of the log. For a job, that is decided when it starts:
// staging adds entries, and clients add leases, but neither brings back the entries that were lost.
func (p present) isBehind(h *pb.BackupHeader) bool {
	if p.job.GetNextLease() != 0 && (h.Index >= p.job.Index || h.NextLease > p.job.NextLease) {
		return true
	}
	return p.uses(cmdset.Recoveries) && lostlog.IsAhead(h, p.state, p.index)
}

// step counts work that reads no rows of p. If it returns false, rows has an error.
func (p present) step() bool { return p.paced == nil || p.paced.step() }

// hasSpaces reports whether this cluster has all of these key spaces with the same keys at the same positions.
func (p present) hasSpaces(rows []*pb.Keyspace) bool {
	for _, row := range rows {
		own := find(p.spaces, row.Id)
		if own == nil || own.Name != row.Name || spacerow.Space(own) != spacerow.Space(row) || !bytes.Equal(own.PermutationKey, row.PermutationKey) {
			return false
		}
	}
	return true
}

// pristine reports whether this cluster has never issued a key or created a link. The leader returns the keys
// in its buffer just before it proposes a restore, so in the background only links count.
func (p present) pristine() bool {
	for _, row := range p.spaces {
		if row.Used > 0 && row.Seal != pb.Keyspace_SEALED && p.paced == nil {
			return false
		}
	}
	links := false
	p.rows.Scan(store.Links, nil, nil, func(_, _ []byte) bool { links = true; return false })
	return !links
}
