package cluster

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
)

const (
	// prepareTick is how often a node that is ready to switch merges the latest changes.
	prepareTick = 100 * time.Millisecond
	// A node is ready to switch after a round of at most readyRows changes, or after maxCatchUps rounds if
	// writes arrive too fast for that.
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

// forEachJob calls work with the running restore job, and again if that has changed. work must return once the
// job or ctx has ended.
func (n *Node) forEachJob(ctx context.Context, work func(ctx context.Context, id string)) {
	for ctx.Err() == nil {
		job, changed := n.machine.RunningRestore()
		if job.Running() {
			work(ctx, job.ID())
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// prepareRestore builds the new state of a job once its backup is staged, and keeps it up to date. After a
// failure it does not try again, because that could fill the disk again and again.
func (n *Node) prepareRestore(ctx context.Context, id string) {
	job, _ := n.machine.RunningRestore()
	if last := n.preparing.Load(); job.ID() != id || !job.Preparing() || last != nil && last.job == id && last.problem != "" {
		return
	}
	defer n.machine.DiscardPreparation()
	p, start := preparing{job: id}, time.Now()
	report := func() { copied := p; n.preparing.Store(&copied) }
	progress := func(percent int) error {
		if p.steps++; p.percent < 100 || percent < 99 { // a ready node stays ready, unless it starts over
			p.percent = percent
		}
		report()
		if now, _ := n.machine.RunningRestore(); now.ID() != id {
			return fsm.ErrNotStaged
		}
		return errors.Join(ctx.Err(), n.dir.Disk.RoomFor(0))
	}
	err := n.dir.Disk.RoomFor(int64(job.Request.Size))
	for round := 0; err == nil && ctx.Err() == nil; round++ {
		var rows int
		if rows, err = n.machine.PrepareRestore(progress); err != nil || rows > readyRows && round < maxCatchUps {
			continue
		}
		if p.percent < 100 {
			n.log.Info("the restore is prepared", "restore", id, "after", time.Since(start).Round(time.Millisecond))
			p.percent = 100
			report()
		}
		await.Sleep(ctx, prepareTick)
		err = n.dir.Disk.RoomFor(0) // full disks stop all changes, and without changes nothing calls progress
	}
	if ctx.Err() == nil && !errors.Is(err, fsm.ErrNotStaged) {
		n.log.Error("cannot prepare the restore", "restore", id, "reason", err)
		p.percent, p.problem = 0, strings.ToValidUTF8(err.Error(), "?")
		report()
	}
}

// ownRestore returns what this node does for the running restore job, or nil if there is none.
func (n *Node) ownRestore() *clusterpb.RestoreStatus {
	job, _ := n.machine.RunningRestore()
	if !job.Running() {
		return nil
	}
	upload := n.attending.Load()
	s := &clusterpb.RestoreStatus{Id: job.ID(), Steps: job.Staged, Attending: upload != nil && *upload == job.ID()}
	if p := n.preparing.Load(); p != nil && p.job == s.Id {
		s.Steps, s.Percent, s.Problem = s.Steps+p.steps, uint32(p.percent), p.problem
	}
	return s
}
