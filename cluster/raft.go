package cluster

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/control/upkeep"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/fsm"
)

func (n *Node) startRaft() error {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.cfg.NodeID)
	c.HeartbeatTimeout = n.cfg.Heartbeat
	c.ElectionTimeout = n.cfg.Election

	// The lease is the longest that raft allows, because this machine may just have stalled.
	// Reads do not rely on it.
	c.LeaderLeaseTimeout = n.cfg.Heartbeat

	// Followers learn the commit index with the next entries or after this.
	c.CommitTimeout = 5 * time.Millisecond
	c.SnapshotInterval = n.cfg.SnapshotInterval
	c.SnapshotThreshold = cmp.Or(n.cfg.SnapshotThreshold, upkeep.InitialLogLimit)
	c.TrailingLogs = cmp.Or(n.cfg.TrailingLogs, upkeep.InitialLogLimit)
	c.BatchApplyCh = true
	c.NoSnapshotRestoreOnStart = true // the store itself is the snapshot; see datadir.Dir.Open
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true // these metrics are duplicates
	c.Logger = raftnet.NewLogger(n.ctx, n.log)
	n.leadership.Observe(c)
	n.transport = raftnet.New(n.mux.RaftLayer(), c.Logger)
	restored := func() error {
		if err := n.dir.Snapshots.DropRestored(); err != nil {
			n.log.Warn("cannot remove the received snapshot", "reason", err)
		}
		return n.transport.TruncateAfterSnapshot(n.dir.Snapshots, n.dir.Logs)
	}

	if err := restored(); err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if err := n.dir.Replay(); err != nil {
		n.dir.Fail(err) // like any other failure to apply an entry
	}

	n.dir.Snapshots.Took = n.transport.SetSnapshot
	n.adaptor = fsm.NewRaft(n.machine, n.dir.DB.Flush, n.dir.Fail)
	machine := n.transport.FSM(raftnet.RestoringFSM{BatchingFSM: n.adaptor, Restored: restored})
	if n.cfg.wrapFSM != nil {
		machine = n.cfg.wrapFSM(machine)
	}

	timed := &health.TimedFSM{BatchingFSM: machine}
	writes := &health.TimedLog{LogStore: n.delays.Log(n.dir.Logs)}
	log := n.transport.Log(writes, n.progress.FallBehind)
	if n.cfg.wrapLog != nil {
		log = n.cfg.wrapLog(log)
	}

	last, err := n.dir.LastIndex()
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}

	n.transport.Restrict(raftnet.Electorate{Self: c.LocalID, Supports: func(last uint64) bool {
		return n.roster.Supports(n.dir.ID, len(n.cfg.Join) > 0, last)
	}})
	log, started := n.transport.HideSoleVote(log, last)
	n.raft, err = newRaft(c, timed, log, n.transport.Stable(n.dir.Stable), n.dir.Snapshots, n.delays.Transport(n.transport))
	if err != nil {
		return fmt.Errorf("raft: %w", err)
	}

	started()
	n.leadership.Attach(n.raft)
	n.dir.Attach(n.raft, n.voteName())
	n.client = peers.NewClient(n.mux, failure.Decode)
	n.router = forward.NewRouter(n.ctx, forward.Config{
		Node:          n.cfg.NodeID,
		Raft:          n.raft,
		Lease:         c.LeaderLeaseTimeout,
		Local:         localLeader{n},
		Client:        n.client,
		Tracer:        n.cfg.Tracer,
		RoundTrips:    &n.transport.RoundTrips,
		KeyspaceOfNew: n.machine.KeyspaceOfNew,
	})

	n.peers = peers.NewPoller(peers.Config{
		Self:         raft.ServerID(n.cfg.NodeID),
		Client:       n.client,
		Servers:      n.servers,
		OwnStatus:    n.ownStatus,
		Unreplicated: n.unreplicated,
	})

	n.reads = reads.New(n.ctx, reads.Config{
		Node:       n.cfg.NodeID,
		Started:    n.started,
		Heartbeat:  n.cfg.Heartbeat,
		Machine:    n.machine,
		Raft:       n.raft,
		Futures:    n.futures,
		Logs:       n.dir.Logs,
		Transport:  n.transport,
		Peers:      n.peers,
		Leadership: n.leadership,
		Router:     n.router,
		Progress:   n.progress,
	}, n.clock.StateAge(n.machine))

	n.links = &health.Links{
		Self:      c.LocalID,
		Heartbeat: n.cfg.Heartbeat,
		Peers:     n.peers,
		Client:    n.client,
		Router:    n.router,
		Transport: n.transport,
		Log:       n.log,
	}

	n.health = &health.Monitor{
		Node:      n.cfg.NodeID,
		Heartbeat: n.cfg.Heartbeat,
		Dir:       n.dir,
		Disk:      n.dir.Disk,
		Machine:   n.machine,
		Clock:     n.clock,
		Applies:   timed,
		Reads:     n.reads,
		Progress:  n.progress,
		Lifecycle: n.lifecycle,
		Stopping:  n.stopping.Load,
		Writes:    writes,
		Raft:      n.raft,
		Links:     n.links,
		Router:    n.router,
	}

	n.transport.Attach(n.raft, n.dir.Logs, n.dir.Snapshots, n.log, raftnet.Hooks{
		AvoidsLeadership: n.health.AvoidsLeadership,
		KnowsCommitted:   n.leadership.ServesIn,
		Appended:         n.reads.ObserveAppend,
		Follower:         n.lifecycle.Follower,
	})
	return nil
}

// voteName returns what raft stores as a vote for this node.
func (n *Node) voteName() []byte {
	return n.transport.EncodePeer(raft.ServerID(n.cfg.NodeID), n.transport.LocalAddr())
}

// newRaft calls raft.NewRaft, and turns its panic at an unreadable entry into an error. Raft
// has started no goroutines at that point.
func newRaft(c *raft.Config, machine raft.FSM, logs raft.LogStore, stable raft.StableStore, snaps raft.SnapshotStore, transport raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if fault := recover(); fault != nil {
			if err = fmt.Errorf("%v", fault); !strings.HasPrefix(err.Error(), "failed to save current term") { // a write, not damage
				err = fmt.Errorf("%w: %w", ErrLogCorrupt, err)
			}
		}
	}()
	return raft.NewRaft(c, machine, logs, stable, snaps, transport)
}
