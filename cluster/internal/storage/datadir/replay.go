package datadir

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Replay applies the entries that are known to be committed. After a crash, those are all that the
// store had only in memory, which can be hundreds of thousands of links. So it logs its progress.
func (d *Dir) Replay() error {
	first, err1 := d.Logs.FirstIndex()
	committed, err2 := d.LastCommitted()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}

	from := max(first, d.Machine.Applied()+1)
	if from > committed {
		return nil
	}

	report := func() {
		d.cfg.Log.Info("replaying the log, because the state was not flushed before the last stop",
			"done", max(d.Machine.Applied()+1, from)-from, "entries", committed+1-from)
	}

	// The first batch can take many seconds, because all caches are empty.
	firstLine := time.AfterFunc(replayQuiet, report)
	defer firstLine.Stop()
	nextLine := time.Now().Add(replayLineInterval)

	var entries []fsm.LogEntry
	size := 0
	apply := func() error {
		_, err := d.Machine.Apply(entries)
		entries, size = nil, 0
		return err
	}

	for index := from; index <= committed; index++ {
		if now := time.Now(); now.After(nextLine) {
			report()
			nextLine = now.Add(replayLineInterval)
		}

		var entry raft.Log
		if err := d.Logs.GetLog(index, &entry); err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}

		entries = append(entries, fsm.LogEntry{Index: index, Term: entry.Term, Data: entry.Data})
		size += len(entry.Data)
		if len(entries) == replayEntries || size > replayBytes {
			if err := apply(); err != nil {
				return err
			}
		}
	}

	return apply()
}

// A replay logs its first line after replayQuiet, and then one after each replayLineInterval.
const (
	replayQuiet        = 500 * time.Millisecond
	replayLineInterval = 5 * time.Second
)

// The limits of one batch of the store.
const (
	replayEntries = 64
	replayBytes   = 1 << 20
)

// LastCommitted returns the last index that is known to be committed. Later entries may be too.
func (d *Dir) LastCommitted() (uint64, error) {
	applied := d.Machine.Applied()
	first, err1 := d.Logs.FirstIndex()
	last, err2 := d.Logs.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 {
		return applied, err
	}

	committed, err := d.committedBefore(last, max(first, applied+1))
	if err != nil {
		return 0, err
	}
	if noted, err := d.Stable.GetUint64(raftlog.CommittedKey); err == nil { // an error means that no index was recorded
		committed = max(committed, min(noted, last))
	}
	return max(committed, applied), nil
}

// committedBefore returns a log index that is known to be committed, or 0 if it finds none.
//
// It searches the given range of the log backwards, and returns the CheckIndex of the newest entry that has one.
// CheckIndex is the index that the leader had applied when it created the entry. That index is committed, because a
// leader applies only committed entries.
func (d *Dir) committedBefore(last, first uint64) (uint64, error) {
	for index := last; index >= first; index-- {
		var log raft.Log
		var entry pb.Entry
		if err := d.Logs.GetLog(index, &log); err != nil {
			return 0, fmt.Errorf("log entry %d: %w", index, err)
		}
		if log.Type != raft.LogCommand {
			continue
		}
		if err := proto.Unmarshal(log.Data, &entry); err != nil {
			return 0, fmt.Errorf("log entry %d: %w", index, err)
		}
		if entry.CheckIndex > 0 {
			return entry.CheckIndex, nil
		}
	}
	return 0, nil
}

// idleTick is how often a node checks whether to record the commit index. It does so if entries
// were applied, but none since the previous check.
const idleTick = time.Second

// NoteCommitted records the commit index while there are no writes. Flushing the state instead
// would cost far more: with many links, several megabytes for each single new one.
func (d *Dir) NoteCommitted(ctx context.Context) {
	var seen, noted uint64
	for range pace.Ticks(ctx, idleTick) {
		applied := d.StateEnd()
		isDue := applied.Index == seen && applied.Index != noted
		seen = applied.Index
		if !isDue || !d.logHas(applied) {
			continue
		}

		// After an error, the log has reported it.
		if d.Stable.SetUint64(raftlog.CommittedKey, applied.Index) == nil {
			noted = applied.Index
		}
	}
}

// logHas reports whether the log has the last entry of a state. Only then are all its entries up to
// there the committed ones, which a state from another node says nothing about.
func (d *Dir) logHas(state raftlog.Position) bool {
	var entry raft.Log
	return d.Logs.GetLog(state.Index, &entry) == nil && entry.Term == state.Term
}
