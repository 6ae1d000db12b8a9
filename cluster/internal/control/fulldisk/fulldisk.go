// Package fulldisk decides what the leader does while disks are full.
//
//   - A leader whose disk is full transfers leadership to a voter with free space, as long as
//     such voters are a majority.
//   - Without such a majority it remains the leader and immediately refuses commands
//     (ErrDiskFull). They were never proposed, so they certainly had no effect. Reads still
//     work.
//   - A node whose disk is full, or whose log accepts no writes, leaves elections to the others.
//   - A full disk is "spent" when its reserve runs low too. Then the log rejects
//     commands from any leader, so that votes, flushes and
//     compactions still have space (disk.Guard.Admit).
//
// All of this ends automatically when there is free space again.
package fulldisk

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// pollInterval is how often the leader asks the voters about their disks.
const pollInterval = 500 * time.Millisecond

// diskView is the conclusion from the state of all disks. In the zero value, all have free
// space.
type diskView struct {
	refusal error // why commands are refused; nil if they are accepted
	move    bool  // a voter with free space should lead
}

// judge decides what the leader, self, does about the voters' disks.
func judge(self string, voters []peers.Member) diskView {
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

// Config is what a Watch needs of its node.
type Config struct {
	Self      string
	Disk      *disk.Guard
	Peers     *peers.Poller
	Log       hclog.Logger
	IsElected func() bool                     // whether raft leads, even if the node does not serve yet
	Transfer  func(ctx context.Context) error // moves leadership to any other voter
}

// Watch holds the latest view of the voters' disks.
type Watch struct {
	cfg  Config
	view atomic.Pointer[diskView]
}

// New returns a Watch for which all disks have space until Run has asked.
func New(cfg Config) *Watch { return &Watch{cfg: cfg} }

// Refusal returns why the leader refuses commands, or nil.
func (w *Watch) Refusal() error {
	if view := w.view.Load(); view != nil {
		return view.refusal
	}
	return nil
}

// CheckSpent returns an error if this node's log cannot store an entry. That is ErrNotLeader until it is known who
// else can lead, because a failed write would make raft give up leadership.
func (w *Watch) CheckSpent() error {
	if _, spent := w.cfg.Disk.Fullness(); spent {
		return cmp.Or(w.Refusal(), failure.ErrNotLeader)
	}
	return nil
}

// Admit returns an error if a call must not be written to the log. Returning keys and aborting a restore are
// allowed as long as there is any space.
func (w *Watch) Admit(c *propose.Call) error {
	if err := w.CheckSpent(); err != nil || c.ReturnsKeys() || c.AbortsRestore() {
		return err
	}
	return w.Refusal()
}

// Run updates the view while this node leads, and transfers leadership if necessary.
func (w *Watch) Run(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-w.cfg.Disk.Changed:
		case <-ctx.Done():
			return
		}
		if !w.cfg.IsElected() {
			w.view.Store(nil)
			continue
		}
		voters, err := w.cfg.Peers.Poll(ctx, peers.IsVoter)
		if err != nil {
			continue
		}
		view := judge(w.cfg.Self, voters)
		w.view.Store(&view)
		if view.move {
			w.cfg.Log.Debug("leadership transfer to a node with free disk space", "error", w.cfg.Transfer(ctx))
		}
	}
}
