package fsm

import (
	"bytes"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// present is the state that a restore replaces: that of the current entry, or a view in the background.
type present struct {
	rows   rowReader
	state  *pb.ClusterState
	spaces []*pb.Keyspace
	index  uint64         // of the restore's entry
	job    *pb.RestoreJob // nil if the restore has none
	paced  *pacedRows     // the same as rows in the background, otherwise nil
}

// rowReader reads a batch or a view. Errors are sticky.
type rowReader interface {
	Get(t store.Table, key []byte) ([]byte, bool)
	Scan(t store.Table, from, to []byte, fn func(key, value []byte) bool)
	Err() error
}

// readRow decodes a row. An absent row is empty.
func readRow(rows rowReader, t store.Table, key []byte, row proto.Message) error {
	value, _ := rows.Get(t, key)
	return errors.Join(rows.Err(), proto.Unmarshal(value, row))
}

func (m *Machine) present() present {
	return present{rows: m.batch, state: m.state, spaces: rowsOf(m.spaces), index: m.entry.index, job: m.job().RestoreJob}
}

func (p present) uses(version uint32) bool { return inUse(p.state) >= version }

// isBehind reports whether a backup of this cluster is ahead of the log. For a job, that is decided when it starts:
// staging adds entries, and clients add leases, but neither brings back the entries that were lost.
func (p present) isBehind(h *pb.BackupHeader) bool {
	if p.job.GetNextLease() != 0 && (h.Index >= p.job.Index || h.NextLease > p.job.NextLease) {
		return true
	}
	return p.uses(3) && isAhead(h, p.state, p.index)
}

// step counts work that reads no rows of p. If it returns false, rows has an error.
func (p present) step() bool { return p.paced == nil || p.paced.step() }

// hasSpaces reports whether this cluster has all of these key spaces with the same keys at the same positions.
func (p present) hasSpaces(rows []*pb.Keyspace) bool {
	for _, row := range rows {
		own := find(p.spaces, row.Id)
		if own == nil || own.Name != row.Name || spaceOf(own) != spaceOf(row) || !bytes.Equal(own.PermutationKey, row.PermutationKey) {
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

// MaySeal reports whether a sealed lease would leave a key space known to have issued no key.
func MaySeal(row *pb.Keyspace) bool {
	return row.Seal == pb.Keyspace_SEALED || row.Seal == pb.Keyspace_NO_SEAL && row.Used == 0
}

// endSeal records that keys may have been issued.
func endSeal(row *pb.Keyspace) {
	if row.Seal == pb.Keyspace_SEALED {
		row.Seal = pb.Keyspace_UNSEALED
	}
}
