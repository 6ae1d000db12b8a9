package harness

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	_ "github.com/kgs-cluster/kgs/test/support/fastdisk" // Kill loses no write, so syncs would only cost time
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// Heartbeat is short to keep tests fast, but long enough for a busy machine.
const Heartbeat = 120 * time.Millisecond

// RareHeartbeats gives a node the default timeouts of the product. An idle cluster spends most of its CPU time on
// heartbeats, so this is for tests that let much virtual time pass.
func RareHeartbeats(cfg *cluster.Config) {
	cfg.Heartbeat, cfg.Election = cluster.DefaultHeartbeat, cluster.DefaultHeartbeat
}

// Cluster is a set of nodes, each up or down. Only the test's goroutine may call its
// methods, except for Node and Up.
type Cluster struct {
	T   testing.TB
	Net *memnet.Net

	initial map[string]string
	tune    func(*cluster.Config)
	root    string

	mu       sync.Mutex
	nodes    map[string]*member
	failures []string // why nodes have stopped, including those that were started again
}

// member is a node that has been started at least once.
type member struct {
	cfg    cluster.Config
	node   *cluster.Node // nil while down
	fatal  error
	closed chan struct{} // closed when the last process has exited
}

// New returns a cluster with the ids n1 to nN and starts no node. tune changes the configuration of
// every node; it may be nil.
func New(t testing.TB, n int, tune func(*cluster.Config)) *Cluster {
	return NewOn(t, memnet.New(), "n", n, tune)
}

// NewOn is New on a network that other clusters also use. The node ids start with prefix.
func NewOn(t testing.TB, net *memnet.Net, prefix string, n int, tune func(*cluster.Config)) *Cluster {
	t.Helper()
	if test, ok := t.(*testing.T); ok {
		check.Watch(test)
	}
	c := &Cluster{
		T:       t,
		Net:     net,
		tune:    tune,
		root:    t.TempDir(),
		initial: map[string]string{},
		nodes:   map[string]*member{},
	}
	for i := 1; i <= n; i++ {
		id := fmt.Sprintf("%s%d", prefix, i)
		c.initial[id] = Addr(id)
	}
	t.Cleanup(c.close)
	return c
}

// Start calls New, starts all nodes and waits for a leader. It gives the others a moment to catch up, because they
// are not healthy before.
func Start(t testing.TB, n int, tune func(*cluster.Config)) *Cluster {
	t.Helper()
	c := New(t, n, tune)
	for id := range c.initial {
		c.Run(id)
	}
	c.WaitLeader()
	starts := func(id string) bool {
		return slices.ContainsFunc(c.Node(id).Ready(), func(check cluster.Check) bool { return check.Starting })
	}
	for end := time.Now().Add(time.Second); slices.ContainsFunc(c.Up(), starts) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	return c
}

// Addr returns the address on which a node listens.
func Addr(id string) string { return id + ":9080" }

// Config returns the configuration of an initial member.
func (c *Cluster) Config(id string) cluster.Config {
	cfg := cluster.Config{
		NodeID:         id,
		DataDir:        c.Dir(id),
		ClusterAddr:    Addr(id),
		InitialCluster: c.initial,
		AutoInit:       true,
		HTTPAdvertise:  "http://" + id + ":8080",
		BufferMin:      500,
		BufferMax:      4000,
		NoJumps:        true, // they would hide most faults that issue a key twice
		Heartbeat:      Heartbeat,
		Election:       Heartbeat,
		Network:        c.Net.Node(id),
		Logger:         logger(id),
	}
	cfg.Fatal = func(err error) { c.failed(id, err) }
	if c.tune != nil {
		c.tune(&cfg)
	}
	return cfg
}

// logger logs nothing unless KGS_TEST_LOG contains a level.
func logger(id string) hclog.Logger {
	level := hclog.LevelFromString(os.Getenv("KGS_TEST_LOG"))
	if level == hclog.NoLevel {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Name: id, Level: level})
}

// Dir returns the data directory of a node.
func (c *Cluster) Dir(id string) string { return filepath.Join(c.root, id) }

// Run starts an initial member.
func (c *Cluster) Run(id string) *cluster.Node { return c.RunWith(c.Config(id)) }

// RunJoining starts a node that joins the running ones.
func (c *Cluster) RunJoining(id string, tune func(*cluster.Config)) *cluster.Node {
	cfg := c.Config(id)
	cfg.InitialCluster = nil
	for _, other := range c.Up() {
		cfg.Join = append(cfg.Join, Addr(other))
	}
	if tune != nil {
		tune(&cfg)
	}
	return c.RunWith(cfg)
}

// RunWith waits until the node's last process has exited, and starts a new one.
func (c *Cluster) RunWith(cfg cluster.Config) *cluster.Node {
	c.T.Helper()
	node, err := c.TryRun(cfg)
	if err != nil {
		c.T.Fatalf("start %s: %v", cfg.NodeID, err)
	}
	return node
}

// TryRun is RunWith for a start that may fail.
func (c *Cluster) TryRun(cfg cluster.Config) (*cluster.Node, error) {
	c.mu.Lock()
	m := c.nodes[cfg.NodeID]
	if m == nil {
		m = &member{closed: make(chan struct{})}
		close(m.closed)
		c.nodes[cfg.NodeID] = m
	}
	c.mu.Unlock()
	<-m.closed
	c.Net.Up(cfg.NodeID)
	c.mu.Lock()
	m.fatal = nil // before Open, because the new process may fail immediately
	c.mu.Unlock()
	node, err := cluster.Open(cfg)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	m.cfg = cfg
	m.node = node
	m.closed = make(chan struct{})
	return node, nil
}

// Restart starts a node again with the same configuration.
func (c *Cluster) Restart(id string) *cluster.Node {
	c.T.Helper()
	c.mu.Lock()
	cfg := c.nodes[id].cfg
	c.mu.Unlock()
	return c.RunWith(cfg)
}

// Stop shuts a node down gracefully and waits for it.
func (c *Cluster) Stop(id string) {
	c.T.Helper()
	m, node := c.takeDown(id)
	if err := node.Close(); err != nil {
		c.T.Errorf("stop %s: %v", id, err)
	}
	close(m.closed)
}

// Crash shuts a node down that has reported a fatal error, which its Close may return again.
func (c *Cluster) Crash(id string) {
	m, node := c.takeDown(id)
	_ = node.Close()
	close(m.closed)
}

// Kill simulates kill -9, within the limits that the package documentation describes.
func (c *Cluster) Kill(id string) {
	c.Net.Down(id)
	m, node := c.takeDown(id)
	var left files
	if m.cfg.Disk == nil { // otherwise the test provides the disk
		var err error
		if left, err = remains(m.cfg.DataDir); err != nil {
			c.T.Errorf("kill %s: %v", id, err)
		}
	}
	c.bury(id, m, node, left)
}

// bury closes a killed node in the background. Afterwards it restores the data directory to
// left, unless left is nil.
func (c *Cluster) bury(id string, m *member, node *cluster.Node, left files) {
	go func() {
		defer close(m.closed)
		if err := node.Close(); err != nil {
			c.T.Errorf("close killed %s: %v", id, err)
		}
		if left != nil {
			if err := left.replace(m.cfg.DataDir); err != nil {
				c.T.Errorf("killed %s: %v", id, err)
			}
		}
	}()
}

// Wipe kills the node and deletes its data directory.
func (c *Cluster) Wipe(id string) {
	c.T.Helper()
	if c.Node(id) != nil {
		c.Kill(id)
	}
	c.mu.Lock()
	m := c.nodes[id]
	c.mu.Unlock()
	<-m.closed
	if err := os.RemoveAll(c.Dir(id)); err != nil {
		c.T.Fatal(err)
	}
}

func (c *Cluster) takeDown(id string) (*member, *cluster.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[id]
	node := m.node
	m.node = nil
	return m, node
}

// Node returns the node, or nil if it is down.
func (c *Cluster) Node(id string) *cluster.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.nodes[id]; m != nil {
		return m.node
	}
	return nil
}

// Up returns the ids of the running nodes in order.
func (c *Cluster) Up() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var up []string
	for id, m := range c.nodes {
		if m.node != nil {
			up = append(up, id)
		}
	}
	slices.Sort(up)
	return up
}

func (c *Cluster) failed(id string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.nodes[id]; m != nil && m.fatal == nil {
		m.fatal = err
		c.failures = append(c.failures, fmt.Sprintf("%s has stopped: %v", id, err))
	}
}

// Fatal returns the error with which the node failed, or nil.
func (c *Cluster) Fatal(id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.nodes[id]; m != nil {
		return m.fatal
	}
	return nil
}

// close stops all running nodes concurrently and waits for the killed ones.
func (c *Cluster) close() {
	if c.T.Failed() {
		c.logFailures() // first, because a broken node may never close
	}

	c.Net.HealAll()
	for _, id := range c.Up() {
		c.Net.Down(id)
		m, node := c.takeDown(id)
		c.bury(id, m, node, nil)
	}
	c.mu.Lock()
	members := maps.Clone(c.nodes)
	c.mu.Unlock() // a node may fail while it closes
	for _, m := range members {
		<-m.closed
	}
}

// logFailures says why nodes have stopped by themselves. The test often sees only a timeout.
func (c *Cluster) logFailures() {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, failure := range c.failures {
		c.T.Log(failure)
	}
	if os.Getenv("KGS_TEST_LOG") == "" {
		c.T.Log("run the test with KGS_TEST_LOG=info to see the logs of the nodes")
	}
}
