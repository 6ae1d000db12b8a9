package swarm

import (
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// A paused process wakes up with an old view of the cluster, and finds old answers on its connections. A
// partition does not do that: the leader notices the silence, and steps down.
//
// Nothing can stop the goroutines of one node in a test. So a pause holds them where the node learns something:
// in raft's main loop, at each read of a connection or of raft's log, and before each request of a client.
// Timers go on, so the node still sends a few last requests.

// pauser holds the goroutines of one process. It is safe for concurrent use.
type pauser struct {
	plan   plan
	killed <-chan struct{}

	mu      sync.Mutex
	random  *rand.Rand
	pauses  int           // they may overlap
	resumed chan struct{} // nil while the process runs
	wokeAt  time.Time
}

// pause pauses the process of a machine, if it has one.
func (w *world) pause(m *machine) (undo func()) {
	p := m.openProcess()
	if p == nil {
		return nil
	}

	w.count("pauses")
	if resumed, isFirst := p.pauser.begin(); isFirst {
		w.tasks.Go(func() { raftcheck.HoldMainLoop(p.node, resumed, p.pauser.wait) })
	}

	return func() {
		// These requests arrive together with the old answers.
		w.read(p)
		w.write(p)
		w.write(w.contact())
		p.pauser.end()
	}
}

// begin returns a channel that is closed when the last pause ends.
func (p *pauser) begin() (resumed <-chan struct{}, isFirst bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.pauses++
	if p.pauses == 1 {
		p.resumed = make(chan struct{})
	}
	return p.resumed, p.pauses == 1
}

func (p *pauser) end() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.pauses--
	if p.pauses == 0 {
		close(p.resumed)
		p.resumed = nil
		p.wokeAt = time.Now()
	}
}

// wait returns when the process runs. Its goroutines wake up in any order, within a round trip.
func (p *pauser) wait() {
	p.mu.Lock()
	resumed := p.resumed
	p.mu.Unlock()

	if resumed == nil {
		return
	}
	select {
	case <-resumed:
		time.Sleep(p.lagUpTo(2 * p.plan.latency))
	case <-p.killed:
	}
}

func (p *pauser) lagUpTo(most time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Duration(p.random.Int64N(int64(most)))
}

// missesCache reports whether a read of the log is slow. Just after a pause, some pages have been evicted.
func (p *pauser) missesCache() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.wokeAt) < p.plan.heartbeat && p.random.IntN(3) == 0
}

// attach lets the pauser hold the node that is opened with cfg.
func (p *pauser) attach(cfg *cluster.Config) {
	cfg.Network = pausedNetwork{cfg.Network, p}
	raftcheck.WrapLog(cfg, func(inner raft.LogStore) raft.LogStore { return pausedLog{inner, p} })
}

type pausedLog struct {
	raft.LogStore
	pauser *pauser
}

func (l pausedLog) GetLog(index uint64, entry *raft.Log) error {
	l.pauser.wait()
	if l.pauser.missesCache() {
		time.Sleep(l.pauser.lagUpTo(l.pauser.plan.heartbeat))
	}
	return l.LogStore.GetLog(index, entry)
}

type pausedNetwork struct {
	cluster.Network
	pauser *pauser
}

func (n pausedNetwork) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := n.Network.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	return pausedConn{conn, n.pauser}, nil
}

func (n pausedNetwork) Listen(addr string) (net.Listener, error) {
	listener, err := n.Network.Listen(addr)
	if err != nil {
		return nil, err
	}
	return pausedListener{listener, n.pauser}, nil
}

type pausedListener struct {
	net.Listener
	pauser *pauser
}

func (l pausedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return pausedConn{conn, l.pauser}, nil
}

type pausedConn struct {
	net.Conn
	pauser *pauser
}

func (c pausedConn) Read(p []byte) (int, error) {
	defer c.pauser.wait()
	return c.Conn.Read(p)
}
