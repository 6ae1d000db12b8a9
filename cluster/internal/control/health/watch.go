package health

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
)

// watchInterval is how often Run looks at the node.
const watchInterval = time.Second

// strandedAfter is how long a node that has started waits for a majority before it asks for
// visitors all the same.
const strandedAfter = 10 * time.Second

// waitingCommit is a leader's commit index while later entries wait.
type waitingCommit struct {
	index uint64
	since time.Time
}

// Run follows what takes time to tell, and logs when the node stops making progress. It returns
// when ctx ends.
func (m *Monitor) Run(ctx context.Context, log hclog.Logger) {
	stalled := false
	for range pace.Ticks(ctx, watchInterval) {
		m.watchCommits()
		m.watchLag()
		m.watchCalls()
		if !m.Progress.EverCaughtUp() {
			m.watchStart(log)
			continue
		}

		_, stall := verdict(m.Ready())
		switch {
		case stall != "" && !stalled && !m.Stopping():
			log.Warn("this node is not healthy", "reason", stall)
		case stall == "" && stalled:
			log.Info("this node makes progress again")
		}
		stalled = stall != ""
	}
}

func (m *Monitor) watchCommits() {
	commit := m.Raft.CommitIndex()
	if m.Router.Current().ID != m.Node || m.Raft.LastIndex() <= commit {
		m.waiting.Store(nil)
	} else if w := m.waiting.Load(); w == nil || w.index != commit {
		m.waiting.Store(&waitingCommit{commit, time.Now()})
	}
}

// CommitStall returns for how long this leader has had entries to commit, and has committed none.
func (m *Monitor) CommitStall() time.Duration {
	if w := m.waiting.Load(); w != nil && w.index == m.Raft.CommitIndex() {
		return time.Since(w.since)
	}
	return 0
}

// watchStart marks a starting node as stranded (m.stranded) if the node has found no majority for a while. A
// stranded node may be the only node that is still running. So it no longer counts as starting: it serves redirects
// from the state on its disk, and passes the health check /readyz/redirects.
//
// watchStart does not mark the node if the cluster may be working without it, for example because wrong settings
// cut off only this node. If that node passed the health check, a rolling update would go on to stop the next node.
func (m *Monitor) watchStart(log hclog.Logger) {
	// Such a node cannot redirect, with or without a majority.
	if why := m.whyUnmigrated(); why != "" {
		m.unmigrated += watchInterval
		if m.unmigrated == strandedAfter {
			log.Warn("this node does not serve yet", "reason", why)
		}
		return
	}

	if m.Reachability.LeftOut() {
		m.leftOut++
	} else {
		m.leftOut = 0
	}

	// The node does not give up at once: when a majority returns, no other node may be ready yet.
	if m.leftOut > 3 {
		m.stranded.Store(false)
	}

	alone := m.leftOut == 0 &&
		m.Router.Current().ID == "" &&
		m.Reads.Silence() >= max(strandedAfter, patience(m.Heartbeat))
	if alone && m.checkJoined().OK && !m.stranded.Swap(true) {
		log.Warn(strandedRemark)
	}
}

// whyUnmigrated explains why a member waits for a supported command set, or returns "". The wait is long
// without a majority, and under a leader of the previous release, which switches only if all members answer.
func (m *Monitor) whyUnmigrated() string {
	set := m.Machine.Version()
	if set >= cmdset.Oldest || m.Machine.ClusterID() == "" {
		return ""
	}
	return fmt.Sprintf("the cluster still uses command set %d, and switches to %d once a node of this release leads; "+
		"start a majority of the nodes, and upgrade all that run", set, cmdset.Oldest)
}

const strandedRemark = "this node has found no majority since its start, and redirects from the state on its disk"
