package leadership

import (
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// firewall fails new connections to some addresses, and lets old ones live on.
type firewall struct {
	cluster.Network
	rules *sync.Map // the error of a dial, by address
}

var (
	errDropped  = os.ErrDeadlineExceeded
	errRejected = syscall.ECONNREFUSED
)

func (f firewall) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	rule, isClosed := f.rules.Load(addr)
	if !isClosed {
		return f.Network.Dial(addr, timeout)
	}

	if rule == errDropped {
		time.Sleep(timeout)
	}
	return nil, &net.OpError{Op: "dial", Err: rule.(error)}
}

// startFirewalled starts three voters, of which n1 leads, and the read replica n4. The rules apply
// to the dials of the named nodes.
func startFirewalled(t *testing.T, dialers ...string) (c *harness.Cluster, rules *sync.Map) {
	rules = &sync.Map{}
	disks := harness.MemDisks{}
	c = harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		harness.RareHeartbeats(cfg)
		if slices.Contains(dialers, cfg.NodeID) {
			cfg.Network = firewall{cfg.Network, rules}
		}
	})

	c.TransferTo(t, "n1")
	c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
	harness.MustCreate(t, c.Node("n1"), harness.AliasTo("known", "http://example.com/"))
	time.Sleep(10 * time.Second)
	return c, rules
}

// closedPorts returns what the readiness checks of all nodes say about closed ports.
func closedPorts(c *harness.Cluster) (all string) {
	for _, id := range c.Up() {
		for _, ready := range c.Node(id).Ready() {
			all += ready.ClosedPorts
		}
	}
	return all
}

func TestP13_TheStatusNamesAClosedPort(t *testing.T) {
	for _, tt := range []struct {
		name   string
		closed []string
		err    error
	}{
		{"a follower drops", []string{"n2"}, errDropped},
		{"a read replica rejects", []string{"n4"}, errRejected},
		{"the leader drops", []string{"n1"}, errDropped},
		{"the leader rejects", []string{"n1"}, errRejected},
		{"all drop", []string{"n1", "n2", "n3", "n4"}, errDropped},
	} {
		t.Run(tt.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, rules := startFirewalled(t, "n1", "n2", "n3", "n4")
				leader := c.Node("n1")
				term := harness.Term(t, leader)

				// The ports close while the cluster is idle.
				for _, id := range tt.closed {
					rules.Store(harness.Addr(id), tt.err)
				}
				time.Sleep(10 * time.Second)

				found := problems(t, leader)
				check.Equal(t, len(found), len(tt.closed))
				for _, id := range tt.closed {
					check.Contains(t, found[id], "cluster port "+harness.Addr(id))
					check.Contains(t, closedPorts(c), id+"=9080")
				}

				// All nodes go on serving.
				for range 20 {
					for _, id := range c.Up() {
						check.NoError(t, write(t, c.Node(id)))
						check.NoError(t, read(t, c.Node(id)))
						if !harness.IsReady(c.Node(id)) {
							t.Fatalf("%s is not ready: %+v", id, c.Node(id).Ready())
						}
					}
					time.Sleep(time.Second)
				}

				// The ports open.
				rules.Clear()
				time.Sleep(3 * time.Second)
				check.Equal(t, len(problems(t, leader)), 0)
				check.Equal(t, closedPorts(c), "")
				check.Equal(t, harness.Term(t, leader), term)
			})
		})
	}
}

func TestAPortThatIsClosedToAReadReplicaCostsNoVoter(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, rules := startFirewalled(t, "n4")
		rules.Store(harness.Addr("n1"), errDropped)
		time.Sleep(10 * time.Second)

		var said string
		for _, n := range c.Status(t).Nodes {
			check.Equal(t, n.Problem, "")
			said += n.ClosedPort
		}
		check.Equal(t, said, "new connections from n4 to its cluster port n1:9080 fail (timed out)")
	})
}

func TestOtherFaultsAreNoClosedPort(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, rules := startFirewalled(t, "n1", "n2", "n3", "n4")
		wantNone := func(during string, d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 10) {
				if found := closedPorts(c); found != "" {
					t.Fatalf("%s: the ports %s count as closed", during, found)
				}
			}
		}

		for range 4 {
			rules.Store(harness.Addr("n2"), errDropped)
			wantNone("lost packets", 3*time.Second)
			rules.Clear()
			wantNone("after lost packets", 3*time.Second)
		}

		c.Stop("n2")
		wantNone("a stopped node", 15*time.Second)
		c.Restart("n2")
		wantNone("a restarted node", 5*time.Second)

		c.Isolate("n4")
		wantNone("a pulled cable", 15*time.Second)
		c.Heal()
		wantNone("after a pulled cable", 5*time.Second)

		// A port is forgotten once its node is gone.
		rules.Store(harness.Addr("n3"), errRejected)
		time.Sleep(10 * time.Second)
		c.Stop("n3")
		time.Sleep(3 * time.Second)
		wantNone("a stopped node behind a firewall", time.Second)
	})
}

// The other voters could not keep a new leader. Removing a follower needs no new connection.
func TestClosedPortsPreventOnlyTheRemovalOfTheLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, rules := startFirewalled(t, "n1", "n2", "n3", "n4")
		for _, id := range c.Up() {
			rules.Store(harness.Addr(id), errDropped)
		}
		time.Sleep(12 * time.Second)

		follower := c.Node("n2")
		err := follower.Remove(harness.Patient(t), "n1", false)
		check.ErrorIs(t, err, cluster.ErrRefused, "cluster port n2:9080")

		check.NoError(t, follower.Remove(harness.Patient(t), "n3", false))
		check.NoError(t, write(t, follower))
	})
}
