package sim

import (
	"io"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
)

// With a large state, the leader's scan for the size of a snapshot and the receiver's restore take
// minutes. Here they take seconds, which is enough for several compactions of the log.
const (
	slowScan    = 8 * time.Second
	slowRestore = 4 * time.Second // raft allows 5 s for a small snapshot
	usualStep   = 500 * time.Millisecond
)

// snapshotStep returns how long a step of a snapshot takes now. Where faults overlap, it always
// takes some time, so that they can hit it.
func (w *world) snapshotStep(slow time.Duration) time.Duration {
	switch {
	case w.slowSnapshots.Load():
		return slow
	case w.plan.profile.overlap:
		return rand.N(usualStep)
	}
	return 0
}

var (
	slowComeback = &fault{
		name:  "a follower returns, and its snapshot is slow",
		alone: true,
		run: func(n *nemesis, name string) {
			p, before := n.healthy(n.follower)
			if p == nil || before.leader == nil {
				return
			}
			n.withSlowSnapshot(p.member, before, func() {
				n.kill(name, keepUnsynced, n.between(3*time.Second, 5*time.Second), p)
			})
		},
	}
	slowJoin = &fault{
		name:  "a node joins, and its snapshot is slow",
		alone: true,
		joins: true,
		run: func(n *nemesis, name string) {
			p, before := n.healthy(n.leader)
			if p == nil || n.voters() > 5 {
				return
			}

			m := n.w.add(n.newID(), nil)
			n.w.note("%s: %s", name, m.id)
			n.withSlowSnapshot(m, before, func() { n.w.start(m) })
			n.struck = await(5*time.Second, func() bool { return n.roleOf(m) == string(cluster.RoleFollower) })
		},
	}
)

// withSlowSnapshot calls start, and checks that the member then catches up with one snapshot (P16).
func (n *nemesis) withSlowSnapshot(m *member, before office, start func()) {
	n.w.slowSnapshots.Store(true)
	defer n.w.slowSnapshots.Store(false)

	start()
	n.settle()

	p := n.w.up(m)
	if p == nil || n.w.office() != before { // another leader has not retained the log
		return
	}

	restores := p.restores.Load()
	n.w.note("snapshots that %s has restored: %d", m.id, restores)
	if restores > 1 {
		n.w.violate("liveness", "%s has needed %d snapshots of one leader to catch up", m.id, restores)
	}
	n.w.counts.checked("liveness", 1)
}

type slowRestorer struct {
	raft.BatchingFSM
	w *world
	p *process
}

func (m slowRestorer) Restore(stream io.ReadCloser) error {
	m.p.restores.Add(1)
	time.Sleep(m.w.snapshotStep(slowRestore))
	return m.BatchingFSM.Restore(stream)
}

// unmeasured is the interface of the same name in the internal package snapshots.
type unmeasured interface {
	io.ReadCloser
	Measure(progress func(bytes int64) error) (int64, error)
}

type slowScans struct {
	raft.SnapshotStore
	w *world
}

func (s slowScans) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, stream, err := s.SnapshotStore.Open(id)
	if err == nil && meta.Size == 0 {
		stream = slowStream{stream.(unmeasured), s.w}
	}
	return meta, stream, err
}

type slowStream struct {
	unmeasured
	w *world
}

func (s slowStream) Measure(progress func(int64) error) (int64, error) {
	const block = 50 * time.Millisecond
	for range s.w.snapshotStep(slowScan) / block {
		time.Sleep(block)
		if err := progress(0); err != nil {
			return 0, err
		}
	}
	return s.unmeasured.Measure(progress)
}
