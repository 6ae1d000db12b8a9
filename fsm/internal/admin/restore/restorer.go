package restore

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// ErrNotStaged means that the running job, if there is one, does not have its whole backup.
var ErrNotStaged = errors.New("the backup is no longer staged: another restore started, or this one waited too long")

// Listener is told about a restore in its entry, before the state is replaced. It gets the time
// of the backup, and whether the backup is ahead of the log.
type Listener func(backupTime int64, lostLog bool)

// Restorer applies the commands of restores. Any goroutine may call Jobs and RunningJob, one at
// a time Prepare and Discard, and only the applying one the other methods.
type Restorer struct {
	db       *store.DB
	tx       *txn.Txn
	listener Listener

	staged      *pb.Staged       // nil if no backup is staged
	jobs        []*pb.RestoreJob // newest first
	unpublished bool             // published is older than these
	pending     *switchover      // set if the current entry restores a backup
	switching   *preparation     // taken from prepared by the current batch

	published atomic.Pointer[publishedJobs]
	prepared  chan *preparation // holds the preparation while no goroutine works on it
}

type publishedJobs struct {
	jobs     []Job
	replaced chan struct{}
}

// New returns a Restorer that has yet to be loaded.
func New(db *store.DB, tx *txn.Txn, listener Listener) *Restorer {
	r := &Restorer{db: db, tx: tx, listener: listener, prepared: make(chan *preparation, 1)}
	r.prepared <- &preparation{}
	return r
}

// Load reads the jobs, and how much of a backup is staged.
func (r *Restorer) Load(db *store.DB) error {
	jobs, staged := &pb.RestoreJobs{}, &pb.Staged{}
	err := cmp.Or(schema.GetRow(db, store.Meta, jobsKey, jobs), schema.GetRow(db, store.Meta, stagedKey, staged))
	if staged.Restore == "" {
		staged = nil
	}
	r.jobs, r.staged = jobs.Jobs, staged
	r.pending, r.unpublished = nil, true
	return err
}

// Publish makes changed jobs visible to readers.
func (r *Restorer) Publish() {
	if !r.unpublished {
		return
	}

	jobs := make([]Job, len(r.jobs))
	for i, row := range r.jobs {
		jobs[i].RestoreJob = row
	}

	if job := r.running(); job.Running() {
		jobs[0] = job
	}
	if old := r.published.Swap(&publishedJobs{jobs, make(chan struct{})}); old != nil {
		close(old.replaced)
	}
	r.unpublished = false
}

// Jobs returns the latest jobs, newest first, and a channel that is closed when they may have
// changed.
func (r *Restorer) Jobs() ([]Job, <-chan struct{}) {
	p := r.published.Load()
	return p.jobs, p.replaced
}

// RunningJob is Jobs for the running job. Without one it returns the zero value.
func (r *Restorer) RunningJob() (Job, <-chan struct{}) {
	jobs, changed := r.Jobs()
	if len(jobs) == 0 || !jobs[0].Running() {
		return Job{}, changed
	}
	return jobs[0], changed
}
