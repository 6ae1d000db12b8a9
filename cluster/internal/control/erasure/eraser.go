package erasure

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// recordFile is the name of the record in the data directory. Without it, a node merely erases once more.
	recordFile = "erasure.json"
	// checkInterval is how often a node checks whether an erasure is due.
	checkInterval = 10 * time.Second
	// retryAfter is the pause after a scheduled erasure has failed.
	retryAfter = time.Hour
)

// Config is what an Eraser needs of its node.
type Config struct {
	Self     raft.ServerID
	Dir      *datadir.Dir
	Logs     raft.LogStore // as raft sees it, so that a deletion spares what a joining node needs
	Snapshot func() error  // has raft take a snapshot
	Writes   writes.Committer
	Peers    *peers.Poller
	Now      func() time.Time
	Log      hclog.Logger
}

// Eraser runs the erasures of one node, one at a time. It is safe for concurrent use.
type Eraser struct {
	cfg  Config
	wake chan struct{}

	mu      sync.Mutex
	record  record // only Run changes it
	wanted  uint64 // the index of a compaction that has not started; 0 if there is none
	running uint64 // the same for one that has
	hasTurn bool
	share   float64 // of the state that the running erasure has rewritten
	problem string

	failedIndex uint64
	failure     string
}

// NewEraser returns the Eraser of a node whose directory is open.
func NewEraser(cfg Config) *Eraser {
	e := &Eraser{cfg: cfg, wake: make(chan struct{}, 1)}

	data, err := disk.ReadFile(cfg.Dir.Files(), cfg.Dir.Path(recordFile))
	if err != nil || disk.FailsChecksum(data) || json.Unmarshal(data, &e.record) != nil {
		e.record = record{}
	}
	return e
}

// Run erases when that is due or requested, until ctx ends.
func (e *Eraser) Run(ctx context.Context) {
	var failedAt time.Time
	ticks := time.NewTicker(checkInterval)
	defer ticks.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks.C:
		case <-e.wake:
		}

		if index := e.takeRequest(); index != 0 {
			e.compact(ctx, index)
			continue
		}

		if !e.checkDue(ctx) || e.since(failedAt) < retryAfter {
			continue
		}
		if err := e.eraseOnSchedule(ctx); err != nil && !errors.Is(err, store.ErrReplaced) {
			failedAt = e.cfg.Now()
		}
	}
}

func (e *Eraser) now() int64 { return e.cfg.Now().UnixMilli() }

// since returns the time that has passed. A clock that was set back does not prolong a wait.
func (e *Eraser) since(t time.Time) time.Duration { return e.cfg.Now().Sub(t).Abs() }

// Request starts a compaction of everything before a log index, unless that has started already. It returns the Status.
func (e *Eraser) Request(index uint64) *clusterpb.Erasure {
	status := e.status(e.validRecord())

	e.mu.Lock()
	defer e.mu.Unlock()
	if index > max(status.CompactedIndex, e.running, e.failedIndex) {
		e.wanted = max(e.wanted, index)
		pace.Wake(e.wake)
	}
	return status
}

// takeRequest returns the index of the compaction to run now, or 0.
func (e *Eraser) takeRequest() uint64 {
	done := e.validRecord().Compacted

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.wanted > done {
		e.running = e.wanted
	}
	e.wanted = 0
	return e.running
}

// Status returns how far the node has erased. It reads no file. The result is nil while the cluster uses an older
// command set, which does not record when links change.
func (e *Eraser) Status() *clusterpb.Erasure {
	if e.cfg.Dir.Machine.Version() < cmdset.Erasure {
		return nil
	}
	return e.status(e.storedRecord())
}

func (e *Eraser) status(r record) *clusterpb.Erasure {
	now := e.now()
	status := &clusterpb.Erasure{CompactedIndex: r.Compacted, FreedBytes: r.Freed}
	status.ErasedUntil = r.erasedUntil(e.cfg.Dir.Machine.ErasurePeriods(), now)
	if r.isOverdue(now) {
		status.OverdueSince = &r.DueSince
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	status.Problem = e.problem
	status.HasTurn = e.hasTurn
	status.Percent = uint32(100 * e.share)
	status.FailedIndex = e.failedIndex
	status.Failure = e.failure
	return status
}

func (e *Eraser) storedRecord() record {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.record
}

// validRecord returns the record, or a blank one if the record is not for the node's current files.
func (e *Eraser) validRecord() record {
	r := e.storedRecord()
	received, err := e.cfg.Dir.Snapshots.ReceivedUpTo()
	if err != nil { // a snapshot has just replaced one of the files
		return r
	}

	blank := record{Disk: e.cfg.Dir.ID.Name().Disk, Received: received}
	if r.Disk != blank.Disk || r.Received != blank.Received || max(r.LastStart, r.DueSince, r.Erased) > e.now()+clockSlack {
		return blank
	}
	return r
}

// save replaces the record. A node that has nothing to remember writes no file.
func (e *Eraser) save(r record) {
	old := e.storedRecord()
	if r == old {
		return
	}
	e.mu.Lock()
	e.record = r
	e.mu.Unlock()

	if old == (record{}) && r == (record{Disk: r.Disk, Received: r.Received}) {
		return
	}
	data, err := json.Marshal(r)
	if err == nil {
		err = disk.ReplaceFile(e.cfg.Dir.Files(), e.cfg.Dir.Path(recordFile), disk.WithChecksum(data))
	}
	if err != nil {
		e.cfg.Log.Warn("cannot note how far this node has erased; after a restart, it may erase again", "reason", err)
	}
}

// checkDue reports whether a scheduled erasure is due, and records since when.
func (e *Eraser) checkDue(ctx context.Context) bool {
	r, periods := e.validRecord(), e.cfg.Dir.Machine.ErasurePeriods()

	// Older releases did not record changes. If the state shows none either, the node keeps its long log.
	if next := periodAfter(periods, r.Settled); next != nil && next.First == 0 && r.LastStart == 0 && r.DueSince == 0 {
		// The replicated clock is ahead. Changes that are yet to come would count as settled.
		if next.Last >= e.now() {
			return false
		}
		if shows, err := e.cfg.Dir.Machine.ShowsChangedLinks(ctx); err == nil && !shows {
			r.Erased, r.Settled = next.Last, next.Last
		}
	}

	now := e.now()
	if !r.isDue(periods, now) {
		r.DueSince = 0
	} else if r.DueSince == 0 {
		r.DueSince = now
	}
	e.save(r)
	return r.DueSince != 0
}

// eraseOnSchedule erases the changes that are due.
func (e *Eraser) eraseOnSchedule(ctx context.Context) error {
	j := e.newJob()
	err := j.run(ctx, j.start-logKept, func() (uint64, error) { return j.firstEntryAfter(j.start - logKept) })
	if e.finish(ctx, j, err) {
		r := j.record
		r.Settled = max(r.Settled, j.start-dueAfter)
		r.Erased = max(r.Erased, r.Settled)
		e.save(r)
	}
	return err
}

// compact erases everything before a log index.
func (e *Eraser) compact(ctx context.Context, index uint64) {
	j := e.newJob()
	err := j.run(ctx, j.start-answersKept, func() (uint64, error) { return index, nil })
	if e.finish(ctx, j, err) {
		r := j.record
		r.Erased = max(r.Erased, j.timeOfFirstEntry())
		r.Settled = max(r.Settled, r.Erased-answersKept)
		r.Compacted, r.Freed = index, j.freed
		e.save(r)
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.running = 0

	// After a replacement of the state, the next request starts over.
	if err != nil && !errors.Is(err, store.ErrReplaced) {
		e.failedIndex, e.failure = index, e.problem
	}
}

// finish reports the outcome of a job, and whether it has succeeded.
func (e *Eraser) finish(ctx context.Context, j *job, err error) bool {
	e.setShare(0)
	e.setProblem(err)

	switch {
	case err == nil:
		e.cfg.Log.Info("erased the old text of deleted and edited links", "freed_bytes", j.freed)
	case ctx.Err() == nil && !errors.Is(err, store.ErrReplaced):
		e.cfg.Log.Warn("cannot erase the old text of deleted and edited links", "reason", err)
	}
	return err == nil
}

// setProblem records what the erasure waits for, or why it has failed. err may be nil.
func (e *Eraser) setProblem(err error) {
	problem := ""
	if err != nil { // an error can quote a file's name, and protobuf encodes only UTF-8
		problem = strings.ToValidUTF8(e.cfg.Dir.Pinned.Explain(err).Error(), "?")
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.problem = problem
}

func (e *Eraser) setShare(share float64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.share = share
}

// writeEmptyEntry writes an entry without an effect, and returns its index once this node has applied it.
func writeEmptyEntry(ctx context.Context, writer writes.Committer) (uint64, error) {
	result, err := writer.WriteOne(ctx, &pb.Command{Op: &pb.Command_KeepAlive{KeepAlive: &pb.KeepAlive{}}})
	return result.GetIndex(), err
}
