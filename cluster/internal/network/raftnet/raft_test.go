package raftnet

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// rig runs raft nodes with guarded logs over wires on an in-memory network. It must run in a
// synctest bubble, so time is virtual.
type rig struct {
	t     *testing.T
	net   *memnet.Net
	nodes []*rigNode
}

type rigNode struct {
	id        string
	raft      *raft.Raft
	wire      *mux.Mux
	disk      *logtest.Store
	guard     raft.LogStore
	fsm       *countFSM
	transport *Transport

	stable  *logtest.Stable
	closing context.CancelFunc
}

type rigConfig struct {
	nodes   string                            // one letter per node; default "abc"
	timeout time.Duration                     // of the transport
	bare    bool                              // use raft's own transport, with its fast path for heartbeats
	tune    func(*raft.Config)                // may be nil
	log     func(raft.LogStore) raft.LogStore // wraps the log for raft; may be nil
}

type inMemoryLog struct {
	*logtest.Store
	*logtest.Stable
	io.Closer
}

func newRig(t *testing.T, c rigConfig) *rig {
	r := &rig{t: t, net: memnet.New()}
	var servers []raft.Server
	for _, id := range cmp.Or(c.nodes, "abc") {
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	for _, s := range servers {
		r.nodes = append(r.nodes, r.start(string(s.ID), c, servers))
	}
	return r
}

func (r *rig) start(id string, c rigConfig, servers []raft.Server) *rigNode {
	n := &rigNode{id: id, wire: muxtest.Start(r.t, r.net.Node(id), id), fsm: &countFSM{}}
	n.disk = &logtest.Store{LogStore: raft.NewInmemStore()}
	n.stable = &logtest.Stable{StableStore: raft.NewInmemStore()}
	ctx, closing := context.WithCancel(context.Background())
	n.closing = closing
	disk, err := disk.NewGuard(ctx, vfs.NewMem(), "", id, hclog.NewNullLogger())
	if err != nil {
		r.t.Fatal(err)
	}
	var stable raft.StableStore
	n.guard, stable, _ = raftlog.Guard(inMemoryLog{n.disk, n.stable, io.NopCloser(nil)}, raftlog.Config{
		OnStall:   func(error) {},
		OnRecover: func() {},
		OnDead:    func(error) {},
		Disk:      disk,
		RaftRuns:  func() bool { return true },
		Leads:     func() bool { return false },
		Candidate: func() []byte { return nil },
	})
	cfg := raft.DefaultConfig()
	cfg.LocalID = raft.ServerID(id)
	cfg.Logger = hclog.NewNullLogger()
	setTimeouts(cfg, 300*time.Millisecond)
	cfg.CommitTimeout = 200 * time.Millisecond // each one costs an append, because the rig parks none
	if c.tune != nil {
		c.tune(cfg)
	}
	snapshots := raft.NewInmemSnapshotStore()
	wrapped := newTransport(n.wire.RaftLayer(), cfg.Logger, c.timeout)
	n.transport = wrapped
	var tr raft.Transport = wrapped
	if c.bare {
		wrapped.closeOnce.Do(func() { close(wrapped.closed) }) // it accepts no requests
		tr = unpipelined{wrapped.NetworkTransport}
	}
	err = raft.BootstrapCluster(cfg, n.guard, stable, snapshots, tr, raft.Configuration{Servers: servers})
	if err != nil {
		r.t.Fatal(err)
	}
	log := wrapped.Watch(wrapped.ContinueAfterSnapshots(n.guard), func() {})
	if c.log != nil {
		log = c.log(log)
	}
	if n.raft, err = raft.NewRaft(cfg, n.fsm, log, stable, snapshots, tr); err != nil {
		r.t.Fatal(err)
	}
	if !c.bare {
		wrapped.leads.Store(new(node{raft: n.raft}.leads))
		wrapped.commit.Store(new(node{raft: n.raft}.commitOfTerm))
		wrapped.entry.Store(new(node{raft: n.raft, logs: log}.entry))
	}
	return n
}

type unpipelined struct{ *raft.NetworkTransport }

func (unpipelined) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func setTimeouts(c *raft.Config, d time.Duration) {
	c.HeartbeatTimeout = d
	c.ElectionTimeout = d
	c.LeaderLeaseTimeout = d
}

// rarely tunes raft for tests that last minutes, most of which they would spend on heartbeats.
func rarely(c *raft.Config) {
	setTimeouts(c, 4*time.Second)
	c.CommitTimeout = time.Second
}

// stop returns the nodes that did not shut down. A stuck replication goroutine prevents it.
func (r *rig) stop() (stuck []string) {
	for _, n := range r.nodes {
		n.closing()
		n.disk.Always(nil)
		n.disk.Plan()
	}
	for _, n := range r.nodes {
		down := make(chan error, 1)
		f := n.raft.Shutdown()
		go func() { down <- f.Error() }()
		select {
		case <-down:
		case <-time.After(time.Minute):
			stuck = append(stuck, n.id)
		}
	}
	for _, n := range r.nodes {
		n.wire.Close()
	}
	return stuck
}

// leader waits for a leader that is not excluded.
func (r *rig) leader(within time.Duration, except ...string) *rigNode {
	r.t.Helper()
	for deadline := time.Now().Add(within); time.Now().Before(deadline); <-time.After(10 * time.Millisecond) {
		for _, n := range r.nodes {
			if n.raft.State() == raft.Leader &&
				!strings.Contains(strings.Join(except, " "), n.id) &&
				n.raft.Barrier(time.Second).Error() == nil {
				return n
			}
		}
	}
	r.t.Fatalf("no leader within %s", within)
	return nil
}

func (r *rig) follower() *rigNode {
	for _, n := range r.nodes {
		if n.raft.State() == raft.Follower {
			return n
		}
	}
	r.t.Fatal("no follower")
	return nil
}

// load proposes entries at the current leader until stop is closed.
func (r *rig) load(callers int, pause time.Duration, stop <-chan struct{}) *sync.WaitGroup {
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			for j := 0; ; j++ {
				select {
				case <-stop:
					return
				case <-time.After(pause):
				}
				for _, n := range r.nodes {
					if n.raft.State() == raft.Leader {
						n.raft.Apply(fmt.Appendf(nil, "%d/%d", i, j), time.Second).Error()
					}
				}
			}
		})
	}
	return &wg
}

// converged waits until all logs and machines are equal, and returns how long this took.
func (r *rig) converged(within time.Duration) (time.Duration, error) {
	start := time.Now()
	for {
		states := map[string]bool{}
		for _, n := range r.nodes {
			last, _ := n.guard.LastIndex()
			states[fmt.Sprint(last, n.fsm.digest())] = true
		}
		if len(states) == 1 {
			return time.Since(start), r.sameLogs()
		}
		if time.Since(start) > within {
			var nodes []string
			for _, n := range r.nodes {
				last, _ := n.guard.LastIndex()
				nodes = append(nodes, fmt.Sprintf("%s: %s in term %d, log up to %d, applied %d", n.id, n.raft.State(), n.raft.CurrentTerm(), last, n.raft.AppliedIndex()))
			}
			return 0, fmt.Errorf("not converged: %q", nodes)
		}
		<-time.After(10 * time.Millisecond)
	}
}

func (r *rig) sameLogs() error {
	logs := map[string]bool{}
	for _, n := range r.nodes {
		logs[logtest.Contents(r.t, n.guard)] = true
	}
	if len(logs) > 1 {
		return errors.New("the logs differ")
	}
	return r.logMatching()
}

// countFSM counts and hashes the entries that it applies.
type countFSM struct {
	mu   sync.Mutex
	n    int
	last uint64
	sum  [sha256.Size]byte
}

func (f *countFSM) Apply(l *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.n++
	f.last = l.Index
	f.sum = sha256.Sum256(append(f.sum[:], l.Data...))
	return nil
}

func (f *countFSM) digest() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fmt.Sprintf("%d %d %x", f.n, f.last, f.sum)
}

func (f *countFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("none") }
func (f *countFSM) Restore(io.ReadCloser) error         { return errors.New("none") }

// The leader's disk hangs: it steps down, another node leads, and writes continue. When the
// disk works again, the node follows and has the same log.
func TestRaftLeaderDiskHangs(t *testing.T) {
	const hang = 15 * time.Second // three times the deadline of a write
	effects := []string{"before", "after"}
	if testing.Short() {
		effects = effects[:1]
	}
	for _, effect := range effects {
		t.Run(effect, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r := newRig(t, rigConfig{timeout: 2 * time.Second})
				old := r.leader(10 * time.Second)
				stop := make(chan struct{})
				load := r.load(8, 100*time.Millisecond, stop)
				<-time.After(time.Second)
				slow := logtest.Fault{Before: hang}
				if effect == "after" {
					slow = logtest.Fault{After: hang}
				}
				start := time.Now()
				old.disk.Plan(slow)
				next := r.leader(15*time.Second, old.id)
				t.Logf("disk hangs -> writes go on: %s", time.Since(start))
				if old.raft.State() == raft.Leader {
					t.Error("still leads")
				}
				before := next.fsm.digest()
				logtest.Hang(hang - time.Since(start))
				if next.fsm.digest() == before {
					t.Error("no writes while it hangs")
				}
				caught := time.Now()
				<-time.After(time.Second)
				close(stop)
				load.Wait()
				_, err := r.converged(30 * time.Second)
				t.Logf("disk back -> converged: %s", time.Since(caught))
				if stuck := r.stop(); err != nil || stuck != nil {
					t.Fatalf("got %v, %q; want no error and none", err, stuck)
				}
			})
		})
	}
}

// A failed append stalls a follower (raft#612, raft#614). kgs uses its own pipeline instead of raft's.
//
// A follower whose disk fails or hangs for a while catches up by itself. With two RPCs in
// flight, raft's pipeline deadlocks in the first two cases, in 20 and 11 of 20 runs; see
// AppendEntriesPipeline.
func TestRaftFollowerDiskFails(t *testing.T) {
	const fsync = time.Millisecond // without it, the pipeline never has two appends in flight
	var flaky []logtest.Fault
	for i := range 1000 {
		flaky = append(flaky, logtest.Fault{Lost: i%20 == 0, Before: fsync})
	}
	cases := map[string]struct {
		trouble, pause time.Duration // pause is that of each caller
		begin          func(*logtest.Store)
	}{
		"single writes fail": {time.Second, 5 * time.Millisecond, func(s *logtest.Store) { s.Plan(flaky...) }},
		"all writes fail": {10 * time.Second, 100 * time.Millisecond, func(s *logtest.Store) {
			s.Always(&logtest.Fault{Lost: true, Before: fsync})
		}},
		"a write hangs": {10 * time.Second, 100 * time.Millisecond, func(s *logtest.Store) {
			s.Plan(logtest.Fault{Before: 10 * time.Second})
		}},
	}
	callers := 16
	if testing.Short() {
		callers = 3
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r := newRig(t, rigConfig{timeout: 2 * time.Second})
				r.leader(10 * time.Second)
				for _, n := range r.nodes {
					n.disk.Always(&logtest.Fault{Before: fsync / 2})
				}
				stop := make(chan struct{})
				load := r.load(callers, c.pause, stop)
				<-time.After(20 * c.pause)
				disk := r.follower().disk
				disk.Always(nil)
				c.begin(disk)
				<-time.After(c.trouble)
				disk.Always(&logtest.Fault{Before: fsync / 2})
				close(stop)
				load.Wait()
				took, err := r.converged(15 * time.Second) // raft's backoff: as long as the failure lasted, at most 10.24 s
				t.Logf("converged after %s", took)
				if stuck := r.stop(); err != nil || stuck != nil {
					t.Fatalf("%v, not stopped: %q; want no error and none", err, stuck)
				}
			})
		})
	}
}

// Raft panics if it cannot store its term. With the guard it waits, continues as soon as there
// is space, and can be shut down while it waits.
func TestRaftWithoutRoomForItsTerm(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: time.Second, tune: rarely})
		leader := r.leader(time.Minute)
		for _, n := range r.nodes {
			if n != leader {
				n.stable.Full.Store(-1)
				r.net.CutBoth(leader.id, n.id)
			}
		}
		time.Sleep(10 * time.Minute)
		for _, n := range r.nodes {
			n.stable.Full.Store(0)
		}
		next := r.leader(time.Minute, leader.id)
		r.net.HealAll()
		for _, n := range r.nodes {
			n.stable.Full.Store(-1)
		}
		if err := next.raft.Shutdown().Error(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute) // the next election waits for space
		if stuck := r.stop(); len(stuck) > 0 {
			t.Errorf("%v did not shut down, want none", stuck)
		}
	})
}
