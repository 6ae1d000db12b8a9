package raftlog

import (
	"errors"
	"fmt"
	"sort"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// The read methods of guardedLog. They never wait for a write: where the log is being changed,
// they return the state before the change.

// logView is the end of the log as raft knows it.
type logView struct {
	from    uint64
	entries []*raft.Log // at index from and later
	lost    bool        // there were too many entries to retain; reading them fails
	hidden  bool        // deleted by raft, but stored until the next StoreLogs
}

// GetLog reads one entry.
func (g *guardedLog) GetLog(index uint64, entry *raft.Log) error {
	view := g.view.Load()
	if view == nil || index < view.from {
		return g.read(index, entry)
	}
	if view.lost {
		return ErrStalled
	}

	i := sort.Search(len(view.entries), func(i int) bool { return view.entries[i].Index >= index })
	if i == len(view.entries) || view.entries[i].Index != index {
		return raft.ErrLogNotFound
	}

	*entry = *view.entries[i]
	return nil
}

// read reads a stored entry. If the entry is unreadable, read stops the node. Just returning the
// error is not enough, because raft would only log it and retry forever. A leader would keep
// leading, and the follower that needs the entry would never catch up.
func (g *guardedLog) read(index uint64, entry *raft.Log) error {
	err := g.inner.GetLog(index, entry)
	switch {
	case err == nil || errors.Is(err, raft.ErrLogNotFound):
		return err
	case errors.Is(err, wal.ErrDamaged):
		err = fmt.Errorf("%w: %w", ErrCorrupt, err)
	default:
		err = fmt.Errorf("cannot read the raft log; check the disk and restart the node: %w", err)
	}

	select {
	case <-g.closed:
	default:
		if g.cfg.RaftRuns() { // before that, the caller reports it
			g.end(err)
		}
	}
	return err
}

// FirstIndex returns the index of the oldest entry, or 0 if the log is empty.
func (g *guardedLog) FirstIndex() (uint64, error) {
	view := g.view.Load()
	first, err := g.inner.FirstIndex()
	if err != nil || view == nil || first != 0 && first < view.from {
		return first, err
	}
	if view.lost {
		return 0, ErrStalled
	}
	if len(view.entries) == 0 {
		return 0, nil
	}
	return view.entries[0].Index, nil
}

// LastIndex returns the index of the newest entry, or 0 if the log is empty.
func (g *guardedLog) LastIndex() (uint64, error) {
	view := g.view.Load()
	if view == nil {
		return g.inner.LastIndex()
	}
	if view.lost {
		return 0, ErrStalled
	}
	if n := len(view.entries); n > 0 {
		return view.entries[n-1].Index, nil
	}

	first, err := g.inner.FirstIndex()
	if err != nil || first == 0 || first >= view.from {
		return 0, err
	}

	last, err := g.inner.LastIndex() // may belong to an append in progress, or be hidden or below the view
	return min(last, view.from-1), err
}
