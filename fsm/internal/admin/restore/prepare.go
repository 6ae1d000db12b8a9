package restore

import (
	"encoding/binary"
	"errors"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// preparation is a draft that follows the state in the background. The zero value has none.
type preparation struct {
	job     Job
	draft   *draft
	view    *store.View // the state of the draft's last update
	tracker *store.Tracker
}

// isFor reports whether p has a draft for a job, which may be nil.
func (p *preparation) isFor(job *pb.RestoreJob) bool {
	return job != nil && p.draft != nil && p.job.Index == job.Index
}

// close returns p to the zero value. The next start removes any files that it fails to remove.
func (p *preparation) close() {
	if p.draft != nil {
		_ = p.draft.rows.Close()
	}
	if p.view != nil {
		_ = p.view.Close()
		p.tracker.Close()
	}
	*p = preparation{}
}

// Prepare does most of the work of the running restore in the background. The first call builds the restored state
// beside the current state, and each later call adds the changes since the previous call. Prepare returns roughly
// how many rows it read.
//
// Now and then Prepare calls progress with an estimate from 0 to 99, and stops if progress returns an error.
// After an error, the next call starts over.
func (r *Restorer) Prepare(progress func(percent int) error) (rows int, err error) {
	p := r.takePreparation()
	if p == nil {
		return 0, ErrNotStaged
	}
	defer func() { r.prepared <- p }()

	job, _ := r.RunningJob()
	if !job.Preparing() {
		return 0, ErrNotStaged
	}

	if p.isFor(job.RestoreJob) {
		rows, err = p.catchUp(progress)
	} else {
		rows, err = p.start(r.db, job, progress)
	}

	if errors.Is(err, store.ErrLostTrack) || errors.Is(err, errReplanned) {
		rows, err = p.start(r.db, job, progress)
	}
	if err == nil && p.draft != nil {
		err = p.draft.rows.Settle()
	}
	if err != nil || p.draft == nil {
		p.close()
	}

	return rows, err
}

// Discard removes what Prepare has built, unless the restore has used it.
func (r *Restorer) Discard() {
	if p := r.takePreparation(); p != nil {
		p.close()
		r.prepared <- p
	}
}

// takePreparation returns nil while the entry that ends the job has the preparation. That entry
// closes it.
func (r *Restorer) takePreparation() *preparation {
	select {
	case p := <-r.prepared:
		return p
	default:
		return nil
	}
}

// start builds a new draft. It builds none if the restore would be refused, which takes no time.
func (p *preparation) start(db *store.DB, job Job, progress func(int) error) (_ int, err error) {
	p.close()
	if p.tracker, p.view, err = db.Track(followedTables()...); err != nil {
		return 0, err
	}

	rows := &pacedRows{Cursor: p.view.Cursor(), progress: progress}
	defer rows.Close()

	next, err := rows.planFor(job, p.view.Applied().Index)
	if err != nil || next.refused != nil {
		return 0, err
	}

	p.job = job
	p.draft, err = newDraft(db, next)
	return rows.steps, err
}

// catchUp updates the draft to the current state.
func (p *preparation) catchUp(progress func(int) error) (int, error) {
	view, changes, err := p.tracker.Next()
	if err != nil {
		return 0, err
	}

	old := p.view
	defer old.Close()

	p.view = view
	if view.Applied() == old.Applied() {
		return 0, nil
	}

	before, rows := old.Cursor(), &pacedRows{Cursor: view.Cursor(), progress: func(int) error { return progress(99) }}
	defer before.Close()
	defer rows.Close()

	next, err := rows.planFor(p.job, view.Applied().Index)
	if err != nil {
		return 0, err
	}
	if next.refused != nil {
		return 0, errReplanned
	}
	return changes.Len(), p.draft.update(next, before, changes)
}

// pacedRows reads a view in the background and reports the progress.
type pacedRows struct {
	*store.Cursor
	progress func(percent int) error
	stopped  error // returned by progress

	steps           int
	parts, allParts uint64 // of the backup
	rows, allRows   uint64 // of the view
	rowsPerPart     uint64 // rows of the view that take about as long as a part
}

// reportSteps is the number of rows between two reports of progress.
const reportSteps = 4096

// usualCompression is how many bytes of rows a byte of the state on disk holds.
const usualCompression = 4

// planFor plans the job as if its entry followed the view, which is at index.
func (p *pacedRows) planFor(job Job, index uint64) (*plan, error) {
	now, staged := current{
		rows:  p,
		state: &pb.ClusterState{},
		index: index + 1,
		job:   job.RestoreJob,
		paced: p,
	}, &pb.Staged{}

	err := errors.Join(schema.ReadRow(p, store.Meta, schema.StateKey, now.state), schema.ReadRow(p, store.Meta, stagedKey, staged))
	if err != nil {
		return nil, err
	}
	if staged.Restore != job.ID() || staged.Parts != job.Parts() {
		return nil, ErrNotStaged
	}

	p.allParts, p.allRows = staged.Parts, now.state.Links+2*now.state.IdempotencyRecords
	p.rowsPerPart = reportSteps * max(usualCompression*job.Request.StateSize/job.Request.Size, 1)
	return newPlan(now, job.Command().GetRestoreBackup())
}

// step counts a row and reports whether to go on.
func (p *pacedRows) step() bool {
	p.steps++
	if p.steps%reportSteps == 0 {
		p.report()
	}
	return p.stopped == nil
}

func (p *pacedRows) report() {
	if p.stopped == nil {
		done := p.parts*p.rowsPerPart + min(p.rows, p.allRows)
		all := p.allParts*p.rowsPerPart + p.allRows
		p.stopped = p.progress(int(100 * done / (all + 1)))
	}
}

func (p *pacedRows) Get(t store.Table, key []byte) ([]byte, bool) {
	if t == store.Staging {
		p.parts = binary.BigEndian.Uint64(key)
		p.report()
	}
	if !p.step() {
		return nil, false
	}
	return p.Cursor.Get(t, key)
}

func (p *pacedRows) Scan(t store.Table, from, to []byte, fn func(key, value []byte) bool) {
	p.Cursor.Scan(t, from, to, func(key, value []byte) bool {
		p.rows++
		return p.step() && fn(key, value)
	})
}

func (p *pacedRows) Err() error { return errors.Join(p.stopped, p.Cursor.Err()) }
