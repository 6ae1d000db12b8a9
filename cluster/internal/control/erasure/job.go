package erasure

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// maxWait is how long an erasure waits for one thing, such as a backup, before it fails.
	maxWait = time.Hour
	// The pause between two attempts doubles from the first to the longest.
	firstPause   = 100 * time.Millisecond
	longestPause = 30 * time.Second
	// writeTimeout limits one attempt to write an empty entry.
	writeTimeout = 10 * time.Second
)

var (
	errOldReaders = errors.New("a backup, a restore or a joining node still reads old rows")
	errOldAnswers = errors.New("answers from before a downtime are still stored; the leader deletes them within three hours")
)

// job is one erasure.
type job struct {
	*Eraser
	start  int64  // Unix milliseconds
	record record // what holds if the job succeeds; it names the files at the start
	freed  int64  // bytes
}

func (e *Eraser) newJob() *job {
	j := &job{Eraser: e, start: e.now(), record: e.validRecord()}
	j.record.LastStart, j.record.DueSince = j.start, 0
	return j
}

// run erases the state, and then the log before the index that keepFrom returns. It first waits until no answer from
// before a time has a copy of a link, because such an answer is a live row.
func (j *job) run(ctx context.Context, answersBefore int64, keepFrom func() (uint64, error)) error {
	if err := j.retry(ctx, j.catchUp); err != nil {
		return err
	}

	// Catching up may have replaced the state, and may have taken long.
	valid := j.validRecord()
	if valid.Received != j.record.Received {
		return store.ErrReplaced
	}

	if err := j.retry(ctx, func(context.Context) error { return j.checkAnswers(answersBefore) }); err != nil {
		return err
	}

	sizeBefore := j.size()
	if err := j.eraseState(ctx); err != nil {
		return err
	}
	first, err := keepFrom()
	if err != nil {
		return err
	}
	if err := j.retry(ctx, func(ctx context.Context) error { return j.eraseLog(ctx, first) }); err != nil {
		return err
	}

	j.freed = max(sizeBefore-j.size(), 0) // other writes may have added more
	return nil
}

// retry calls attempt until it succeeds, for at most maxWait. The status shows each error.
func (j *job) retry(ctx context.Context, attempt func(context.Context) error) error {
	began := j.cfg.Now()
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := attempt(ctx)
		j.setProblem(err)
		if err == nil || ctx.Err() != nil || j.since(began) >= maxWait {
			return err
		}
		cancelable.Sleep(ctx, pause)
	}
}

// catchUp writes an empty entry, and waits until this node has applied it.
func (j *job) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()

	if _, err := writeEmptyEntry(ctx, j.cfg.Writes); err != nil {
		return fmt.Errorf("it cannot write to the log: %w", err)
	}
	return nil
}

func (j *job) checkAnswers(before int64) error {
	holds, err := j.cfg.Dir.Machine.AnswersHoldLinks(time.UnixMilli(before))
	if holds {
		return errOldAnswers
	}
	return err
}

// size returns the bytes of the state and of the log.
func (j *job) size() int64 {
	dir := j.cfg.Dir
	return disk.Size(dir.Files(), dir.Path("state")) + dir.LogBytes()
}

// eraseState rewrites the state, in this node's turn.
func (j *job) eraseState(ctx context.Context) error {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)

	var waitingSince time.Time
	return j.cfg.Dir.DB.Erase(ctx, store.EraseHooks{
		Room: j.cfg.Dir.Disk.RoomFor,
		Turn: j.awaitTurn,
		Progress: func(share float64) {
			waitingSince = time.Time{}
			j.setProblem(nil)
			j.setShare(share)
		},
		Waiting: func() {
			j.setProblem(errOldReaders)
			if waitingSince.IsZero() {
				waitingSince = j.cfg.Now()
			} else if j.since(waitingSince) >= maxWait {
				giveUp(errOldReaders)
			}
		},
	})
}

// eraseLog drops the entries before an index, and removes them from the disk.
func (j *job) eraseLog(ctx context.Context, keepFrom uint64) error {
	dir := j.cfg.Dir
	first, err := j.cfg.Logs.FirstIndex()
	if err != nil {
		return err
	}

	// A snapshot from the leader has replaced the log. Its entries leave the disk with the next write.
	if first == 0 {
		return errors.Join(errors.New("its log is empty"), j.catchUp(ctx))
	}

	if first < keepFrom {
		if err := j.snapshotUpTo(keepFrom); err != nil {
			return err
		}
		if err := j.cfg.Logs.DeleteRange(first, keepFrom-1); err != nil {
			return err
		}
	}
	return errors.Join(dir.Snapshots.DropRestored(), dir.EraseLog(keepFrom))
}

// snapshotUpTo makes sure that a snapshot covers a log index that this node has applied.
func (j *job) snapshotUpTo(index uint64) error {
	newest, err := j.cfg.Dir.Snapshots.Newest()
	if err != nil || newest.Index >= index {
		return err
	}
	return j.cfg.Snapshot()
}

// firstEntryAfter returns the index from which on all entries are later than a time, at most that of the last applied
// entry. It searches backwards, because a wrong clock may have given an old entry a late time.
func (j *job) firstEntryAfter(cutoff int64) (uint64, error) {
	applied := j.cfg.Dir.Machine.Applied()
	for index := applied; index > 0; index-- {
		at, err := j.timeOfEntry(index)
		if errors.Is(err, raft.ErrLogNotFound) || at != 0 && at <= cutoff {
			return min(index+1, applied), nil
		}
		if err != nil {
			return 0, err
		}
	}
	return 1, nil
}

// timeOfFirstEntry returns the time up to which the log has no entries, at most the start of the job.
func (j *job) timeOfFirstEntry() int64 {
	first, err := j.cfg.Dir.Logs.FirstIndex()
	for index := first; err == nil; index++ {
		var at int64
		if at, err = j.timeOfEntry(index); at != 0 {
			return min(at, j.start)
		}
	}
	return j.start // raft has just dropped these entries too
}

// timeOfEntry returns when the leader wrote an entry, or 0 for one of raft's own entries.
func (j *job) timeOfEntry(index uint64) (int64, error) {
	var entry raft.Log
	if err := j.cfg.Dir.Logs.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
		return 0, err
	}
	return fsm.EntryTime(entry.Data), nil
}
