package health

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// diskTick is how often the leader asks the voters about their disks.
const diskTick = 500 * time.Millisecond

// diskView is the conclusion from the free space of all voters. In the zero value, all have free space.
type diskView struct {
	refusal error // why commands are refused; nil if they are accepted
	move    bool  // a voter with free space should lead
}

// judgeDisks decides what the leader, self, does about the voters' disks.
func judgeDisks(self string, voters []peers.Member) diskView {
	var view diskView
	var full []string
	selfFull := false
	fit := 0
	for _, v := range voters {
		switch {
		case v.Status.GetDiskFull() != "":
			full = append(full, v.Status.DiskFull)
			selfFull = selfFull || string(v.ID) == self
		case v.Err == nil: // only its disk matters here, not its other faults
			fit++
		}
	}

	switch {
	case len(full) == 0:
		return diskView{}
	case fit < len(voters)/2+1:
		view.refusal = fmt.Errorf("%w on %s", failure.ErrDiskFull, strings.Join(full, "; "))
	default:
		view.move = selfFull
	}
	return view
}

// DisksConfig is what Disks needs of its node.
type DisksConfig struct {
	Self     string
	Disk     *disk.Guard
	Peers    *peers.Poller
	Log      hclog.Logger
	Raft     *raft.Raft
	Transfer func(ctx context.Context) error // moves leadership to any other voter
}

// Disks decides what the leader does while disks are full. A disk already counts as full when its free space falls
// below a small reserve.
//
//   - If the leader's disk is full and a majority of the voters has free space, the leader transfers leadership
//     to one of those voters.
//   - Without such a majority, the leader keeps leading, and refuses commands at once with ErrDiskFull. The
//     commands were never proposed, so they certainly had no effect. Reads still work.
//   - A node whose disk is full, or whose log accepts no writes, leaves elections to the others.
//   - If half of the reserve is used up too, the node's log rejects commands from any leader. That leaves the last
//     space for votes, flushes and compactions (disk.Guard.Admit).
//
// All of this ends automatically when there is free space again.
type Disks struct {
	cfg  DisksConfig
	view atomic.Pointer[diskView]
}

// NewDisks returns Disks that assume free space everywhere until Run has asked the voters.
func NewDisks(cfg DisksConfig) *Disks { return &Disks{cfg: cfg} }

// Refusal returns why the leader refuses commands, or nil.
func (d *Disks) Refusal() error {
	if view := d.view.Load(); view != nil {
		return view.refusal
	}
	return nil
}

// CheckSpace returns an error if this node's disk is so full that its log cannot store an entry. The leader must
// call CheckSpace before it writes, because a failed write would make raft give up leadership.
//
// Normally the error is ErrNotLeader, which makes the caller retry, because a node with free space may take over.
// Once the leader knows that no majority of the voters has space, the error is ErrDiskFull.
func (d *Disks) CheckSpace() error {
	if _, completelyFull := d.cfg.Disk.Fullness(); completelyFull {
		return cmp.Or(d.Refusal(), failure.ErrNotLeader)
	}
	return nil
}

// Admit returns an error if the disks are too full for the commands in c to be written to the log.
//
// Some commands are accepted even on a full disk, as long as this node's log can store an entry at all:
//
//   - Commands that give keys back, abort a restore or drop expired idempotency records.
//   - The empty entries that an idle leader writes to show that the cluster is running. Without them, the log would
//     have no timestamps from the time in which the disks were full. After a restart, the cluster would mistake
//     that time for a long downtime.
func (d *Disks) Admit(c *propose.Call) error {
	if err := d.CheckSpace(); err != nil || c.ReturnsKeys() || c.AbortsRestore() || c.DropsRecords() || c.KeepsAlive() {
		return err
	}
	return d.Refusal()
}

// Run updates the view while this node leads, and transfers leadership if necessary.
func (d *Disks) Run(ctx context.Context) {
	tick := time.NewTicker(diskTick)
	defer tick.Stop()

	for {
		select {
		case <-tick.C:
		case <-d.cfg.Disk.Changed:
		case <-ctx.Done():
			return
		}

		if d.cfg.Raft.State() != raft.Leader { // a leader that does not serve yet needs the view too
			d.view.Store(nil)
			continue
		}

		voters, err := d.cfg.Peers.Poll(ctx, peers.IsVoter)
		if err != nil {
			continue
		}

		view := judgeDisks(d.cfg.Self, voters)
		d.view.Store(&view)
		if view.move {
			d.cfg.Log.Debug("leadership transfer to a node with free disk space", "error", d.cfg.Transfer(ctx))
		}
	}
}
