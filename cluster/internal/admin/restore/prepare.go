package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// prepareTick is how often a node that is ready to switch merges the latest changes.
	prepareTick = 100 * time.Millisecond
	// A node is ready to switch after a round of at most readyRows changes, or after
	// maxCatchUps rounds if writes arrive too fast for that.
	readyRows   = 5000
	maxCatchUps = 20
)

// preparing is the progress of this node with a restore job.
type preparing struct {
	job     string
	steps   uint64
	percent int
	problem string
}

// forEachJob calls work with the running restore job, and again if that has changed. work must
// return once the job or ctx has ended.
func (r *Runner) forEachJob(ctx context.Context, work func(ctx context.Context, id string)) {
	for ctx.Err() == nil {
		job, changed := r.cfg.Machine.RunningRestore()
		if job.Running() {
			work(ctx, job.ID())
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Prepare builds the new state of each job, until ctx ends.
func (r *Runner) Prepare(ctx context.Context) { r.forEachJob(ctx, r.prepare) }

// prepare builds the new state of a job once its backup is staged, and keeps it up to date. After a
// failure it does not try again, because that could fill the disk again and again.
func (r *Runner) prepare(ctx context.Context, id string) {
	job, _ := r.cfg.Machine.RunningRestore()
	if last := r.preparing.Load(); job.ID() != id ||
		!job.Preparing() ||
		last != nil && last.job == id && last.problem != "" {
		return
	}
	defer r.cfg.Machine.DiscardPreparation()

	p, start := preparing{job: id}, time.Now()
	report := func() {
		copied := p
		r.preparing.Store(&copied)
	}
	progress := func(percent int) error {
		p.steps++
		if p.percent < 100 || percent < 99 { // a ready node stays ready, unless it starts over
			p.percent = percent
		}
		report()
		if now, _ := r.cfg.Machine.RunningRestore(); now.ID() != id {
			return fsm.ErrNotStaged
		}
		return errors.Join(ctx.Err(), r.cfg.Dir.Disk.RoomFor(0))
	}

	// A job without the size of the state has a file that is not compressed.
	room := int64(cmp.Or(job.Request.StateSize, job.Request.Size))
	err := r.cfg.Dir.Disk.RoomFor(room)
	if err != nil {
		err = fmt.Errorf("%w, and another %s for the new state", err, humanize.Bytes(uint64(room)))
	}

	for round := 0; err == nil && ctx.Err() == nil; round++ {
		var rows int
		rows, err = r.cfg.Machine.PrepareRestore(progress)
		if err != nil || rows > readyRows && round < maxCatchUps {
			continue
		}
		if p.percent < 100 {
			r.cfg.Log.Info("the restore is prepared", "restore", id, "after", time.Since(start).Round(time.Millisecond))
			p.percent = 100
			report()
		}
		cancelable.Sleep(ctx, prepareTick)
		err = r.cfg.Dir.Disk.RoomFor(0) // full disks stop all changes, and without changes nothing calls progress
	}

	if ctx.Err() == nil && !errors.Is(err, fsm.ErrNotStaged) {
		r.cfg.Log.Error("cannot prepare the restore", "restore", id, "reason", err)
		p.percent, p.problem = 0, strings.ToValidUTF8(err.Error(), "?")
		report()
	}
}

// Status returns what this node does for the running restore job, or nil if there is none.
func (r *Runner) Status() *clusterpb.RestoreStatus {
	job, _ := r.cfg.Machine.RunningRestore()
	if !job.Running() {
		return nil
	}
	upload := r.attending.Load()
	s := &clusterpb.RestoreStatus{Id: job.ID(), Steps: job.Staged, Attending: upload != nil && *upload == job.ID()}
	if p := r.preparing.Load(); p != nil && p.job == s.Id {
		s.Steps, s.Percent, s.Problem = s.Steps+p.steps, uint32(p.percent), p.problem
	}
	return s
}
