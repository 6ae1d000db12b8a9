package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/control/upkeep"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

// startRaft brings the state up to date with the log, and starts raft. It also creates the parts
// that raft's transport calls.
func (n *Node) startRaft() error {
	config := n.raftConfig()
	n.leadership.Observe(config)
	n.transport = raftnet.New(n.mux.RaftLayer(), config.Logger)
	n.transport.OnListChange(n.mux.Rebind)
	n.transport.SendSnapshots(n.cfg.CatchUpRate, n.dir.Disk.RoomFor, n.log)

	if err := n.continueFromSnapshot(); err != nil {
		return fmt.Errorf("snapshots: %w", err)
	}
	if err := n.dir.Replay(); err != nil {
		// This stops the node like any other failure to apply an entry.
		n.dir.Fail(err)
	}

	// Raft deletes the log entries that a snapshot covers. So the transport must be told the index
	// and term at which each new snapshot ends.
	n.dir.Snapshots.Took = n.transport.SetSnapshot

	timedFSM := n.raftFSM()
	logEnd, err := n.dir.LogEnd()
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}

	// A new node can reuse the id of a removed voter. While the new node catches up, it replays old member lists,
	// which still show that id as a voter. Raft would then let the node vote in the removed member's place. Two
	// things prevent that:
	//
	//   - Restrict keeps the node from granting such votes to other nodes.
	//   - HideSoleVote keeps the node from electing itself, which needs no vote request if an old list has this id
	//     as its only voter. When raft reads such a list from the log, HideSoleVote shows the node as a non-voter.
	n.transport.Restrict(raftnet.Electorate{
		Self:     config.LocalID,
		Supports: n.supportsCandidate,
	})
	log, timedLog, membersRead := n.raftLog(logEnd)

	// The transport answers heartbeats while raft waits for the disk to store a term or a vote.
	stable := n.transport.Stable(n.dir.Stable)
	transport := n.delays.Transport(n.transport)
	n.raft, err = newRaft(config, timedFSM, log, stable, n.raftSnapshots(), transport)
	if err != nil {
		return fmt.Errorf("raft: %w", err)
	}
	// Raft has read the stored member lists, so reads of the log need no longer hide the vote.
	membersRead()

	n.leadership.Attach(n.raft)
	n.dir.Attach(n.raft, n.voteName())
	n.assembleRouting(config.LeaderLeaseTimeout)
	n.assembleHealth(timedFSM, timedLog)
	n.transport.Attach(n.raft, n.dir.Logs, n.dir.Snapshots, n.log, raftnet.Hooks{
		AvoidsLeadership: n.health.AvoidsLeadership,
		KnowsCommitted:   n.leadership.ServesIn,
		Appended:         n.reads.ObserveAppend,
		Follower:         n.lifecycle.Follower,
		State:            n.dir.StateEnd,
		Forked:           n.lifecycle.FenceForked,
	})
	return nil
}

// raftConfig returns the settings of hashicorp/raft.
func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.cfg.NodeID)
	c.Logger = raftnet.NewLogger(n.ctx, n.log)
	c.HeartbeatTimeout = n.cfg.Heartbeat
	c.ElectionTimeout = n.cfg.Election
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false

	// A leader steps down if no majority answers for this long. The value is raft's maximum, so
	// that a brief stall of this machine costs no leadership. Reads do not rely on this timeout.
	c.LeaderLeaseTimeout = n.cfg.Heartbeat

	// Followers learn the commit index with the next entries, or after this time if none follow.
	c.CommitTimeout = 5 * time.Millisecond

	c.SnapshotInterval = n.cfg.SnapshotInterval
	c.SnapshotThreshold = cmp.Or(n.cfg.SnapshotThreshold, upkeep.InitialLogLimit)
	c.TrailingLogs = cmp.Or(n.cfg.TrailingLogs, upkeep.InitialLogLimit)

	// The store keeps the state on disk, so raft need not load a snapshot; see datadir.Dir.Open.
	c.NoSnapshotRestoreOnStart = true

	// What raft calls legacy telemetry duplicates its other metrics.
	c.NoLegacyTelemetry = true
	return c
}

// continueFromSnapshot tells the transport of the newest snapshot, which the state has. If that was
// received, it removes its file.
func (n *Node) continueFromSnapshot() error {
	if err := n.dir.Snapshots.DropRestored(); err != nil {
		n.log.Warn("cannot remove the received snapshot", "reason", err)
	}

	snapshot, err := n.dir.Snapshots.Newest()
	n.transport.Restored(snapshot)
	return err
}

// finishSnapshotRestore runs when a snapshot from the leader has replaced the state. The log lacks the
// snapshot's last entry, so none of its entries is needed, and some may never have been committed.
func (n *Node) finishSnapshotRestore() error {
	if err := n.continueFromSnapshot(); err != nil {
		return err
	}
	return raftlog.Clear(n.dir.Logs)
}

// raftFSM returns the state machine as raft sees it. The outermost wrapper times the applies for
// the health checks.
func (n *Node) raftFSM() *health.TimedFSM {
	n.adaptor = fsm.NewRaft(n.machine, n.dir.DB.Flush, n.dir.Fail)
	restoring := raftnet.RestoringFSM{BatchingFSM: n.roster.FSM(n.adaptor), Restored: n.finishSnapshotRestore}

	// This wrapper keeps the node's own snapshots from overlapping with the installation of a
	// received one.
	machine := n.transport.FSM(restoring)
	if n.cfg.wrapFSM != nil {
		machine = n.cfg.wrapFSM(machine)
	}
	return &health.TimedFSM{BatchingFSM: machine}
}

// raftLog returns the log as raft sees it, which ends at the given position. It also returns the wrapper that times
// the writes, and a function to call once raft has started.
//
// The wrappers are listed from the disk up, so an entry passes them from the last to the first.
func (n *Node) raftLog(end raftlog.Position) (log raft.LogStore, timed *health.TimedLog, started func()) {
	// The directory adds two wrappers itself, because replays and repairs use the log without raft:
	//   - raftlog.Guard ends each write by a deadline, even if the disk hangs.
	//   - raft.LogCache serves the latest entries to followers without the disk.
	log = n.dir.Logs

	// The health checks and the warnings about delays need the time of each write.
	timed = &health.TimedLog{LogStore: log, OnWrite: n.delays.NoteWrite}

	// The first entry gets the founders' disk ids, so that no emptied node passes for a founder.
	log = n.roster.Log(timed)

	// A follower must be able to continue with the entries after its snapshot.
	log = n.transport.ContinueAfterSnapshots(log)

	// The transport sends entries while they are written. A node whose write fails no longer counts as caught up.
	log = n.transport.Watch(log, n.progress.FallBehind)

	if n.cfg.wrapLog != nil {
		log = n.cfg.wrapLog(log)
	}
	n.logs = log

	// A new node must not elect itself. This wrapper comes last, because it changes raft's own copy of an entry.
	log, started = n.transport.HideSoleVote(log, end)
	return log, timed, started
}

// raftSnapshots returns the snapshots as raft sees them.
func (n *Node) raftSnapshots() raft.SnapshotStore {
	snapshots := n.transport.Snapshots(n.dir.Snapshots)
	if n.cfg.wrapSnapshots != nil {
		return n.cfg.wrapSnapshots(snapshots)
	}
	return snapshots
}

// supportsCandidate reports whether this node may vote for a candidate whose log ends at the position last. The
// node must not vote in these cases:
//
//   - The candidate lacks entries that this node has applied.
//   - This node reuses the id of a removed member, and has not yet caught up to the log entry that gives it this
//     id. The candidate would count the vote as the removed member's.
func (n *Node) supportsCandidate(last raftlog.Position) bool {
	joins := len(n.cfg.Join) > 0
	return n.roster.Supports(n.dir.ID, joins, last)
}

// assembleRouting creates the parts that reach the leader and the other nodes, and the reader,
// which depends on them.
func (n *Node) assembleRouting(leaderLease time.Duration) {
	n.client = peers.NewClient(n.mux, failure.Decode)
	n.router = forward.NewRouter(n.ctx, forward.Config{
		Node:          n.cfg.NodeID,
		Raft:          n.raft,
		Lease:         leaderLease,
		Local:         localLeader{n},
		Client:        n.client,
		Tracer:        n.cfg.Tracer,
		Log:           n.log,
		RoundTrips:    &n.transport.RoundTrips,
		KeyspaceOfNew: n.machine.KeyspaceOfNew,
		CheckReach:    func(ctx context.Context) error { return n.health.CheckReach(ctx) },
		CheckElection: func() error { return n.health.CheckElection() },
	})

	n.peers = peers.NewPoller(peers.Config{
		Self:         raft.ServerID(n.cfg.NodeID),
		Client:       n.client,
		Servers:      n.servers,
		OwnStatus:    n.ownStatus,
		Unreplicated: n.replicationProblem,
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
		CheckApply: func(ctx context.Context, index uint64) error { return n.health.CheckApply(ctx, index) },
	}, n.clock.StateAge(n.machine))
}

// assembleHealth creates the parts that judge whether this node can serve.
func (n *Node) assembleHealth(timedFSM *health.TimedFSM, timedLog *health.TimedLog) {
	n.reachability = &health.Reachability{
		Self:      raft.ServerID(n.cfg.NodeID),
		Heartbeat: n.cfg.Heartbeat,
		Peers:     n.peers,
		Client:    n.client,
		Router:    n.router,
		Transport: n.transport,
		Log:       n.log,
	}

	ports := &health.Ports{
		Self:     raft.ServerID(n.cfg.NodeID),
		Peers:    n.peers,
		Client:   n.client,
		Mux:      n.mux,
		Log:      n.log,
		Stopping: n.stopping.Load,
	}

	n.health = &health.Monitor{
		Node:         n.cfg.NodeID,
		Heartbeat:    n.cfg.Heartbeat,
		Dir:          n.dir,
		Disk:         n.dir.Disk,
		Machine:      n.machine,
		Clock:        n.clock,
		Applies:      timedFSM,
		Reads:        n.reads,
		Progress:     n.progress,
		Transport:    n.transport,
		Lifecycle:    n.lifecycle,
		Stopping:     n.stopping.Load,
		Writes:       timedLog,
		Raft:         n.raft,
		Reachability: n.reachability,
		Ports:        ports,
		Router:       n.router,
	}
}

// voteName returns what raft stores as a vote for this node.
func (n *Node) voteName() []byte {
	return n.transport.EncodePeer(raft.ServerID(n.cfg.NodeID), n.transport.LocalAddr())
}

// newRaft calls raft.NewRaft, and turns its panic at an unreadable entry into an error. Raft
// has started no goroutines at that point.
func newRaft(
	config *raft.Config,
	machine raft.FSM,
	logs raft.LogStore,
	stable raft.StableStore,
	snapshots raft.SnapshotStore,
	transport raft.Transport,
) (r *raft.Raft, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = raftPanicError(cause)
		}
	}()
	return raft.NewRaft(config, machine, logs, stable, snapshots, transport)
}

// raftPanicError returns the error for a panic of raft.NewRaft. Unless a write or a read has failed,
// the panic means that the log is damaged.
func raftPanicError(cause any) error {
	if err, ok := cause.(error); ok && errors.As(err, new(syscall.Errno)) {
		return err
	}

	err := fmt.Errorf("%v", cause)
	if strings.HasPrefix(err.Error(), "failed to save current term") {
		return err
	}
	return fmt.Errorf("%w: %w", ErrLogCorrupt, err)
}
