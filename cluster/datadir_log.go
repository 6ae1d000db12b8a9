package cluster

import (
	"errors"
	"path/filepath"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
)

func (d *dataDir) logDir() string { return filepath.Join(d.path, "raft") }

// logBytes returns the size of the log's files.
func (d *dataDir) logBytes() int64 { return disk.Size(d.files, d.logDir()) }

// logEntries returns the number of entries in the log, or 0 if it cannot be read.
func (d *dataDir) logEntries() uint64 {
	first, err1 := d.logs.FirstIndex()
	last, err2 := d.logs.LastIndex()
	if err1 != nil || err2 != nil || first == 0 || last < first {
		return 0
	}
	return last - first + 1
}

// hasLog reports whether raft has entries, or a snapshot that replaces them.
func (d *dataDir) hasLog() (bool, error) {
	end, err := d.logEnd()
	return end > 0, err
}

// logEnd returns the index of the last entry, or that of the newest snapshot if it is later.
func (d *dataDir) logEnd() (uint64, error) {
	last, err1 := d.logs.LastIndex()
	snapshots, err2 := d.snaps.List()
	if len(snapshots) > 0 {
		last = max(last, snapshots[0].Index)
	}
	return last, errors.Join(err1, err2)
}

// hasState reports whether this node has been part of a cluster. For raft, a stored term is
// enough to refuse a bootstrap (HasExistingState in its api.go). But if a bootstrap ends between
// its two writes, the term is all that it leaves, and the cluster would never be formed. The node
// has promised nothing in such a term, so hasState resets it.
func (d *dataDir) hasState() (bool, error) {
	if known, err := d.hasLog(); known || err != nil {
		return known, err
	}
	if voted, err := d.stable.GetUint64(raftlog.VoteTermKey); err == nil && voted > 0 { // an error means that there is none
		return true, nil
	}
	if term, err := d.stable.GetUint64(raftlog.CurrentTermKey); err == nil && term > 0 {
		return false, d.stable.SetUint64(raftlog.CurrentTermKey, 0)
	}
	return false, nil
}
