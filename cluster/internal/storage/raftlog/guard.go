package raftlog

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
	"github.com/kgs-cluster/kgs/internal/stack"
)

// ErrStalled: the disk takes too long to write to the log. For raft, the write has failed,
// and a leader steps down (dispatchLogs in raft.go).
var ErrStalled = errors.New("cannot write to the raft log: the disk hangs")

var (
	errSuffixLost = errors.New("a failed write could not be rolled back; restart the node to repair it")
	errClosed     = errors.New("the raft log is closed")
)

const (
	deleteChunk = 100      // entries that a compaction deletes from a bbolt file at once, so that appends do not wait long
	walChunk    = 16       // entries that it deletes from a write-ahead log at once; about one file of the largest ones
	maxUndo     = 64 << 20 // bytes of a truncated suffix that are retained until its replacement is stored
	undoRetry   = 100 * time.Millisecond
)

// guardedLog is a raft.LogStore whose writes return by a deadline, even if the disk hangs. Its content is always
// exactly what raft believes it to be.
//
// A write that misses the deadline continues in the background, because a goroutine in fsync cannot be stopped. But
// raft is told that the write failed, so guardedLog must roll the write back before the next one. For example, a
// late write stores entries 11 to 15 of term 2. Raft believes that the log ends at 10, and later stores an entry 11
// of term 3. Without a rollback, entries 12 to 15 of term 2 would follow it, which violates raft's log matching
// property. After a restart, raft would see a log that ends in term 2, and could vote for a candidate that lacks
// the acknowledged entry of term 3.
//
// So until the late write has returned and is rolled back, further writes fail at once, and reads see the log as
// it was before that write. Reads matter because a follower acknowledges entries that it finds in its log,
// without storing them again. It must not find entries that will be rolled back.
//
// To roll back a plain append, guardedLog deletes the appended entries. A conflict with the leader's log is harder
// to roll back, because the follower takes two steps: it deletes the conflicting suffix of its log, and then stores
// the leader's entries in its place. If the second step fails, the suffix is gone, but raft still believes that it
// exists ("leaving r.getLastLog() in the wrong state", appendEntries in raft.go). Raft then rejects every append
// until the process restarts, because it cannot find the previous entry to compare (raft#612). If the node is
// elected, its log has a hole.
//
// So when raft asks to delete a suffix, guardedLog defers the deletion to the StoreLogs call that always follows.
// That call keeps a copy of the suffix, and a rollback puts the copy back.
//
// Deferring the deletion is safe, because raft acknowledges the leader's request only after it has stored the new
// entries too. A crash leaves the log in one of three states: with the old suffix, without the suffix, or with all
// of the new entries. Raft must cope with these states anyway, because they also occur if the deletion is not
// deferred.
//
// A write that fails within the deadline is rolled back too, because it may have taken effect. But after a failed
// sync, the log accepts no more writes at all (see boltLog).
type guardedLog struct {
	inner raft.LogStore
	cfg   Config
	watch *stallWatch
	slot  chan struct{} // held by the current write until it is settled
	chunk uint64        // the most entries that one write of a compaction deletes

	// view, if set, replaces the entries from its index on for all reads. Only the holder of
	// the slot sets it, or a StoreLogs that did not get the slot.
	view atomic.Pointer[logView]

	mu      sync.Mutex
	stalled bool  // a write missed its deadline and is not settled yet
	ended   error // why the log accepts no more writes; see members.go

	closeOnce sync.Once
	closed    chan struct{}
}

// logWrite is a write in progress.
type logWrite struct {
	do, undo  func() error
	truncates bool // clear the view when the write is settled
	result    chan error

	abandoned bool // guarded by guardedLog.mu, like settled
	settled   bool
}

// Guard wraps a log and its stable store, to protect raft against a disk that hangs; see
// guardedLog. The returned function closeLog closes the log, and waits at most twice writeDeadline
// for that. If the disk still hangs then, closeLog returns ErrStalled, and the process should exit.
func Guard(inner Log, cfg Config) (log raft.LogStore, stable raft.StableStore, closeLog func() error) {
	g := newGuardedLog(inner, cfg)
	guarded := &guardedStable{inner, g.watch, g.cfg.Disk}
	votes := &voteStore{StableStore: guarded, candidate: g.cfg.Candidate}
	if log, ok := inner.(batchLog); ok {
		g.chunk = walChunk
		votes.setAll = func(values map[string][]byte) error {
			return guarded.write(func() error { return log.SetAll(values) })
		}
	}
	return g, votes, func() error { return g.close(inner.Close) }
}

func newGuardedLog(inner raft.LogStore, cfg Config) *guardedLog {
	return &guardedLog{
		inner:  inner,
		cfg:    cfg,
		watch:  &stallWatch{cfg: cfg},
		slot:   make(chan struct{}, 1),
		chunk:  deleteChunk,
		closed: make(chan struct{}),
	}
}

// StoreLog stores one entry, like StoreLogs.
func (g *guardedLog) StoreLog(entry *raft.Log) error { return g.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores consecutive entries. They replace all existing entries from the first new index on. If StoreLogs
// returns ErrStalled, the write may continue in the background, so the caller must not modify the entries.
func (g *guardedLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}

	must := g.mustStore(entries[0])
	if err := g.cfg.Disk.Admit(entries); err != nil && !must {
		g.unhide(entries[0].Index)
		return err
	}

	err := g.store(entries)
	if must && disk.IsFull(err) {
		err = g.store(entries) // the ballast was released, so there is space now
	}
	if must && err != nil {
		g.end(errMembers(err))
	}
	return err
}

func (g *guardedLog) store(entries []*raft.Log) error {
	first := entries[0].Index
	var before *logView
	started, err := g.run(&logWrite{
		truncates: true,
		do: func() error {
			from := first
			if view := g.view.Load(); view != nil && view.from < first { // hidden by Truncate, after a newer snapshot replaced it
				from = view.from
				before = &logView{from: from} // a rollback does not restore it, because raft no longer believes in it
			}

			last, err := g.inner.LastIndex()
			if err == nil && before == nil {
				before, err = g.suffix(from, last)
			}
			if err != nil {
				return err
			}

			g.view.Store(before)
			if last >= from {
				if err := g.inner.DeleteRange(from, last); err != nil {
					return err
				}
			}
			return g.inner.StoreLogs(entries)
		},
		undo: func() error {
			if before == nil {
				return nil
			}
			return g.restore(before)
		},
	})
	if !started {
		g.unhide(first)
	}

	return err
}

// unhide restores the hidden suffix after a store that did not start. Raft has deleted the
// suffix to replace it, but as after any other failure, it now expects it to be there.
func (g *guardedLog) unhide(first uint64) {
	if view := g.view.Load(); view != nil && view.hidden && view.from == first {
		g.view.CompareAndSwap(view, nil)
	}
}

// suffix returns the entries in the index range [from, last].
func (g *guardedLog) suffix(from, last uint64) (*logView, error) {
	view := &logView{from: from}
	size := 0
	for index := from; index <= last; index++ {
		entry := new(raft.Log)
		if err := g.read(index, entry); errors.Is(err, raft.ErrLogNotFound) {
			continue // a hole
		} else if err != nil {
			return nil, err
		}

		size += len(entry.Data) + len(entry.Extensions)
		if size > maxUndo {
			return &logView{from: from, lost: true}, nil
		}
		view.entries = append(view.entries, entry)
	}

	return view, nil
}

// restore returns the end of the log to its previous state.
func (g *guardedLog) restore(before *logView) error {
	if before.lost {
		return errSuffixLost
	}

	last, err := g.inner.LastIndex()
	if err != nil {
		return err
	}

	if last >= before.from {
		if err := g.inner.DeleteRange(before.from, last); err != nil {
			return err
		}
	}

	if len(before.entries) == 0 {
		return nil
	}
	return g.inner.StoreLogs(before.entries)
}

// DeleteRange deletes a range of entries, including both ends. If the range is the start of the log, as in a
// compaction, DeleteRange deletes it in chunks, so that appends can run in between. If the range is the end of
// the log, DeleteRange only hides it from reads, and the following StoreLogs deletes it; see guardedLog.
func (g *guardedLog) DeleteRange(from, to uint64) error {
	from, to, err := g.truncate(from, to)
	if err != nil {
		return err
	}

	for lo := from; lo <= to; lo += g.chunk {
		remove := func() error { return g.inner.DeleteRange(lo, min(lo+g.chunk-1, to)) }
		// A rollback is unnecessary: a snapshot covers the prefix, even if only part of it was
		// deleted.
		if _, err := g.run(&logWrite{do: remove, undo: func() error { return nil }}); err != nil {
			return err
		}
	}
	return nil
}

// truncate is the first step of DeleteRange, and returns the range of entries that DeleteRange must still delete:
//
//   - If from..to reaches the end of the log, truncate only hides those entries from reads, and returns an empty
//     range. The next StoreLogs deletes them.
//   - Otherwise truncate returns the part of from..to that exists in the log.
//
// truncate takes the write lock g.slot, because raft compacts the log concurrently with appends.
func (g *guardedLog) truncate(from, to uint64) (uint64, uint64, error) {
	deadline := time.NewTimer(writeDeadline)
	defer deadline.Stop()

	if err := g.acquire(deadline.C); err != nil {
		return 0, 0, err
	}
	defer func() { <-g.slot }()

	first, err := g.FirstIndex()
	if err != nil {
		return 0, 0, err
	}

	last, err := g.LastIndex()
	if err != nil {
		return 0, 0, err
	}
	if last == 0 || from > last || to < first || to < from {
		return 1, 0, nil
	}
	if to >= last {
		g.view.Store(&logView{from: from, hidden: true})
		return 1, 0, nil
	}

	return max(from, first), to, nil
}

// run executes a write on its own goroutine and waits for it until the deadline. If started is
// false, nothing was written.
func (g *guardedLog) run(w *logWrite) (started bool, err error) {
	deadline := time.NewTimer(writeDeadline)
	defer deadline.Stop()

	if err := g.acquire(deadline.C); err != nil {
		return false, err
	}

	w.result = make(chan error, 1)
	go g.execute(w)
	select {
	case err := <-w.result:
		g.watch.result(err)
		return true, err
	case <-deadline.C:
	}

	g.mu.Lock()
	if w.settled {
		g.mu.Unlock()
		err := <-w.result
		g.watch.result(err)
		return true, err
	}
	defer g.mu.Unlock()

	w.abandoned, g.stalled = true, true
	g.watch.stall(ErrStalled)
	return true, ErrStalled
}

// acquire takes the slot. It fails immediately while a write is stalled.
func (g *guardedLog) acquire(deadline <-chan time.Time) error {
	g.mu.Lock()
	stalled, ended := g.stalled, g.ended
	g.mu.Unlock()
	if ended != nil {
		return ended
	}
	if stalled {
		return ErrStalled
	}

	select {
	case g.slot <- struct{}{}:
		return nil
	case <-g.closed:
		return errClosed
	case <-deadline:
		return fmt.Errorf("%w: another write is in progress", ErrStalled)
	}
}

// execute runs the write. Unless it succeeds within the deadline, execute rolls it back, and
// retries the rollback until it succeeds.
func (g *guardedLog) execute(w *logWrite) {
	stack.Grow()
	err := w.do()
	if err == nil {
		if g.settle(w, true) {
			w.result <- nil
			return
		}
		err = ErrStalled
	}

	undoErr := err
	if !errors.Is(err, wal.ErrNotSynced) {
		undoErr = w.undo()
	}

	for ; undoErr != nil; undoErr = w.undo() {
		if errors.Is(undoErr, errSuffixLost) || errors.Is(undoErr, wal.ErrNotSynced) {
			g.end(fmt.Errorf("raft log: %w", undoErr))
			w.result <- err
			return // the view keeps showing what raft believes
		}
		g.watch.lacksRoom(undoErr)
		select {
		case <-g.closed:
			return // as above
		case <-time.After(undoRetry):
		}
	}

	g.settle(w, false)
	w.result <- err
}

// settle ends a write whose result matches what raft was told. If inTime is set, it does so
// only if the write has not missed its deadline.
func (g *guardedLog) settle(w *logWrite, inTime bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	if inTime && w.abandoned {
		return false
	}

	w.settled = true
	if w.truncates {
		g.view.Store(nil)
	}
	if w.abandoned {
		g.stalled = false
		g.watch.unstall()
	}

	<-g.slot
	return true
}

// close waits for the current write, at most until the deadline, and prevents further writes.
func (g *guardedLog) close(closeInner func() error) error {
	deadline := time.NewTimer(writeDeadline)
	defer deadline.Stop()
	defer g.watch.stop()

	err := g.acquire(deadline.C)
	if errors.Is(err, errClosed) {
		return nil
	}

	g.closeOnce.Do(func() { close(g.closed) })
	if err != nil && g.endError() == nil {
		return err
	}

	done := make(chan error, 1)
	go func() { done <- closeInner() }() // bbolt waits for a write of the stable store
	select {
	case err := <-done:
		return err
	case <-time.After(writeDeadline):
		return ErrStalled
	}
}
