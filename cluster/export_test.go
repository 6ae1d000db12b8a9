package cluster

import (
	"context"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// KnowCommands makes the node one of a build that knows commands up to the version.
func (c *Config) KnowCommands(version uint32) { c.commands = version }

// Propose proposes a command as a front end does.
func (n *Node) Propose(ctx context.Context, cmd *pb.Command) error {
	return n.mutate(ctx, nil, cmd).Err
}

// ElectNow makes the node start an election.
func (n *Node) ElectNow(ctx context.Context) { n.transport.ElectNow(ctx, n.raft.CurrentTerm()) }

// Term returns raft's current term.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// Elected reports whether the node is raft's leader, even if it does not serve yet.
func (n *Node) Elected() bool { return n.raft.State() == raft.Leader }

// SlowApplies has wait called before each batch of entries is applied.
func (c *Config) SlowApplies(wait func()) {
	c.wrapFSM = func(inner raft.BatchingFSM) raft.BatchingFSM { return slowFSM{inner, wait} }
}

type slowFSM struct {
	raft.BatchingFSM
	wait func()
}

func (f slowFSM) ApplyBatch(logs []*raft.Log) []any {
	f.wait()
	return f.BatchingFSM.ApplyBatch(logs)
}

// SlowRestores has wait called before each snapshot is restored.
func (c *Config) SlowRestores(wait func()) {
	c.wrapFSM = func(inner raft.BatchingFSM) raft.BatchingFSM { return slowRestorer{inner, wait} }
}

type slowRestorer slowFSM

func (f slowRestorer) Restore(stream io.ReadCloser) error {
	f.wait()
	return f.BatchingFSM.Restore(stream)
}

// SlowScans makes each scan for the size of a snapshot take so long. It calls began first.
func (c *Config) SlowScans(takes time.Duration, began func()) {
	c.wrapSnapshots = func(inner raft.SnapshotStore) raft.SnapshotStore { return slowSnapshots{inner, takes, began} }
}

type slowSnapshots struct {
	raft.SnapshotStore
	takes time.Duration
	began func()
}

func (s slowSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, stream, err := s.SnapshotStore.Open(id)
	if state, ok := stream.(snapshots.Unmeasured); ok {
		stream = slowScan{state, s}
	}
	return meta, stream, err
}

type slowScan struct {
	snapshots.Unmeasured
	of slowSnapshots
}

func (s slowScan) Measure(progress func(int64) error) (int64, error) {
	s.of.began()
	for second := range int64(s.of.takes / time.Second) {
		time.Sleep(time.Second)
		if err := progress(second); err != nil {
			return 0, err
		}
	}
	return s.Unmeasured.Measure(progress)
}

// ThrottleRestores makes the node restore a snapshot at so many bytes per second.
func (c *Config) ThrottleRestores(rate int) {
	c.wrapFSM = func(inner raft.BatchingFSM) raft.BatchingFSM { return throttledRestorer{inner, rate} }
}

type throttledRestorer struct {
	raft.BatchingFSM
	rate int
}

func (f throttledRestorer) Restore(stream io.ReadCloser) error {
	return f.BatchingFSM.Restore(throttledStream{stream, f.rate})
}

type throttledStream struct {
	io.ReadCloser
	rate int
}

func (s throttledStream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	time.Sleep(time.Duration(n) * time.Second / time.Duration(s.rate))
	return n, err
}

// LogEntries returns the number of entries in raft's log.
func (n *Node) LogEntries() uint64 { return n.dir.LogEntries() }

// HoldLeases has the buffer of a key space get no keys until release is called. The
// node leads.
func (n *Node) HoldLeases(space string) (release func(), err error) {
	if _, _, _, err := n.issuer.Holds(space, ""); err != nil { // opens the buffer
		return nil, err
	}
	b := n.issuer.Buffers()[issuer.SpaceName(space)]
	return b.Leasing.Unlock, b.Leasing.Lock(n.ctx)
}

// QueueBarriers has the leader commit barriers one by one, without waiting for its state machine.
func (n *Node) QueueBarriers(count int) {
	for range count {
		time.Sleep(time.Millisecond)
		n.raft.Barrier(time.Millisecond)
	}
}

// BeginRemoval takes the first step of a removal: it changes raft's configuration.
func (n *Node) BeginRemoval(id string) error {
	return n.raft.RemoveServer(raft.ServerID(id), 0, 0).Error()
}

// SendSnapshotsLikeOlderReleases makes the node send its state with the index, term and member list of its
// last snapshot metadata, as releases up to 0.11.0 do.
func (c *Config) SendSnapshotsLikeOlderReleases() {
	c.wrapSnapshots = func(inner raft.SnapshotStore) raft.SnapshotStore { return olderSnapshots{inner} }
}

type olderSnapshots struct{ raft.SnapshotStore }

func (s olderSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, stream, err := s.SnapshotStore.Open(id)
	if state, ok := stream.(snapshots.Unmeasured); ok {
		stream = unlabelled{state, *meta}
	}
	return meta, stream, err
}

type unlabelled struct {
	snapshots.Unmeasured
	note raft.SnapshotMeta
}

func (u unlabelled) Label(func(uint64) *raft.Log) (raft.SnapshotMeta, error) { return u.note, nil }

// NewestSnapshot returns what raft knows of the node's newest snapshot.
func (n *Node) NewestSnapshot() (raft.SnapshotMeta, error) { return n.dir.Snapshots.Newest() }
