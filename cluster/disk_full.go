package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
)

// How a cluster handles full disks:
//
//   - A leader whose disk is full transfers leadership to a voter with free space, as long as
//     such voters are a majority.
//   - Without such a majority it remains the leader and immediately refuses commands
//     (ErrDiskFull). They were never proposed, so they certainly had no effect. Reads still
//     work.
//   - A node whose disk is full, or whose log accepts no writes, leaves elections to the others
//     (standsBack).
//   - A full disk is "spent" when its reserve runs low too. Then the log rejects
//     commands from any leader, so that votes, flushes and
//     compactions still have space (disk.Guard.Admit).
//
// All of this ends automatically when there is free space again.

// diskPoll is how often the leader asks the voters about their disks.
const diskPoll = 500 * time.Millisecond

// voterDisk is the state of a voter's disk as known to the leader.
type voterDisk struct {
	id   string
	away bool   // it did not answer
	full string // description of the full disk; "" if it has free space
}

// diskView is the conclusion from the state of all disks. In the zero value, all have free
// space.
type diskView struct {
	refusal error // why commands are refused; nil if they are accepted
	move    bool  // a voter with free space should lead
}

// judgeDisks decides what the leader, self, does about the voters' disks.
func judgeDisks(self string, voters []voterDisk) diskView {
	var view diskView
	var full []string
	selfFull := false
	fit := 0
	for _, v := range voters {
		switch {
		case v.full != "":
			full = append(full, v.full)
			selfFull = selfFull || v.id == self
		case !v.away:
			fit++
		}
	}
	switch {
	case len(full) == 0:
		return diskView{}
	case fit < len(voters)/2+1:
		view.refusal = fmt.Errorf("%w on %s", ErrDiskFull, strings.Join(full, "; "))
	default:
		view.move = selfFull
	}
	return view
}

// diskWatch holds the latest view.
type diskWatch struct{ view atomic.Pointer[diskView] }

func (w *diskWatch) current() diskView {
	if view := w.view.Load(); view != nil {
		return *view
	}
	return diskView{}
}

// watchDisks updates the view while this node leads, and transfers leadership if necessary.
func (n *Node) watchDisks(ctx context.Context) {
	tick := time.NewTicker(diskPoll)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.dir.Disk.Changed:
		case <-ctx.Done():
			return
		}
		if n.raft.State() != raft.Leader {
			n.disks.view.Store(nil)
			continue
		}
		voters, err := n.askDisks(ctx)
		if err != nil {
			continue
		}
		view := judgeDisks(n.cfg.NodeID, voters)
		n.disks.view.Store(&view)
		if view.move {
			n.log.Debug("leadership transfer to a node with free disk space", "error", n.transfers.To(ctx, ""))
		}
	}
}

// askDisks asks all voters.
func (n *Node) askDisks(ctx context.Context) ([]voterDisk, error) {
	members, err := n.peers.Poll(ctx, peers.IsVoter)
	voters := make([]voterDisk, len(members))
	for i, m := range members {
		voters[i] = voterDisk{id: string(m.ID), away: m.Err != nil, full: m.Status.GetDiskFull()}
	}
	return voters, err
}

// admit decides whether a call may be written to the log. On a spent disk, it rejects the call
// with ErrNotLeader until it is known who else can lead, because a failed write would make raft
// give up leadership.
func (n *Node) admit(c *propose.Call) error {
	_, spent := n.dir.Disk.Fullness()
	refusal := n.disks.current().refusal
	switch {
	case refusal != nil && (spent || !c.ReturnsKeys() && !c.AbortsRestore()): // both are allowed as long as there is any space
		return refusal
	case spent:
		return ErrNotLeader
	}
	return nil
}

// leaderlessAfter is how long to wait for another leader before this node no longer stands
// back. After that time, either this node is cut off, or the others cannot lead.
func (n *Node) leaderlessAfter() time.Duration { return 3*n.cfg.Heartbeat + time.Second }

// standsBack reports whether another node should be elected if possible. A node that is not fit
// to lead leaves the election to others for a while.
func (n *Node) standsBack() bool {
	full, _ := n.dir.Disk.Fullness()
	if full == "" && !n.stopping.Load() && n.dir.Stall() == nil && n.clocks.wrong() == 0 {
		return false
	}
	return n.reads.Silence() < n.leaderlessAfter()
}
