package membership

import (
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A member restarts at another address with its old data. The cluster accepts it there after an admin has
// updated the address. It is still a voter and has its state.
func TestAMemberMovesToAnotherAddress(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		moved := c.Followers(leader)[0]
		c.Stop(moved)
		cfg := c.Config(moved)
		cfg.ClusterAddr = moved + ":9081" // InitialCluster still has the old address
		c.RunWith(cfg)
		join := cluster.JoinRequest{ID: moved, HTTP: cfg.HTTPAdvertise, Cluster: cfg.ClusterAddr}
		if err := c.Node(leader).Join(harness.Patient(t), join); err != nil {
			t.Fatal(err)
		}
		c.CheckWrites(t)
		for _, n := range c.Status(t).Nodes {
			if n.ID == moved && (n.Cluster != cfg.ClusterAddr || !n.Healthy || n.Role == cluster.RoleNonvoter) {
				t.Errorf("got %+v, want a healthy voter at %s", n, cfg.ClusterAddr)
			}
		}
		c.TransferTo(t, moved)
		c.CheckWrites(t)
		c.Kill(leader) // the others learn the new address, too
		c.Kill(moved)
		c.Restart(moved)
		c.CheckWrites(t)
	})
}

// Repeating a join keeps the HTTP address that an admin has set, and cannot turn a voter into a non-voter.
func TestARepeatedJoinKeepsAddressAndVote(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 2, nil)
		c.WaitRegistered(t)
		time.Sleep(time.Second)
		n := c.Node(c.WaitLeader())
		const proxy = "https://proxy.example"
		for _, http := range []string{proxy, ""} {
			if err := n.Join(harness.Patient(t), cluster.JoinRequest{
				ID:      "n2",
				Cluster: harness.Addr("n2"),
				HTTP:    http,
			}); err != nil {
				t.Fatal(err)
			}
		}
		if err := n.Join(harness.Patient(t), cluster.JoinRequest{
			ID:       "n2",
			Cluster:  harness.Addr("n2"),
			NonVoter: true,
		}); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("a voter joins as a non-voter: got %v, want ErrRefused", err)
		}
		if row, err := n.Machine().Node("n2"); row.GetHttp() != proxy || row.GetNonVoter() {
			t.Errorf("got %v, %v; want Http = %q and NonVoter = false", row, err, proxy)
		}
	})
}

// names resolves names when they are dialed, like the operating system.
type names struct {
	mu sync.Mutex
	at map[string]string
}

func (n *names) put(name, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.at[name] = addr
}

type named struct {
	cluster.Network
	names *names
}

func (n named) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	n.names.mu.Lock()
	if at, ok := n.names.at[addr]; ok {
		addr = at
	}
	n.names.mu.Unlock()
	return n.Network.Dial(addr, timeout)
}

// A name can resolve to another address after a restart, as in Kubernetes. Nothing needs to be done: members
// store the name and resolve it at each dial.
func TestANameThatLeadsElsewhere(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		dns := &names{at: map[string]string{}}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			cfg.Network = named{cfg.Network, dns}
			cfg.ClusterAdvertise = harness.Addr(cfg.NodeID) // the name
		})
		c.WaitRegistered(t)
		for _, id := range []string{c.WaitLeader(), c.Followers(c.WaitLeader())[0]} {
			c.Kill(id)
			cfg := c.Config(id)
			cfg.ClusterAddr = id + ":9999"
			dns.put(harness.Addr(id), cfg.ClusterAddr)
			c.RunWith(cfg)
			c.CheckWrites(t)
		}
	})
}

// All members move at once, and their settings still name the old addresses.
func TestStatusNamesTheCureAfterAllHaveMoved(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		ids := []string{"n1", "n2", "n3"}
		for _, id := range ids {
			c.Stop(id)
		}

		start := func(id string, join ...string) {
			cfg := c.Config(id)
			cfg.ClusterAddr = id + ":9081"
			cfg.InitialCluster = nil
			cfg.Join = join
			c.RunWith(cfg)
		}
		for _, id := range ids {
			start(id, "n1:9080", "n2:9080", "n3:9080")
		}

		time.Sleep(time.Minute) // virtual time
		status, err := c.Node("n1").Status(harness.Patient(t))
		check.NoError(t, err)
		check.Equal(t, status.Leader, "")
		own := slices.IndexFunc(status.Nodes, func(n cluster.NodeStatus) bool { return n.ID == "n1" })
		check.Contains(t, status.Nodes[own].Problem, "it has moved to n1:9081", "restart one node with their new cluster addresses in --join")

		// The cure works.
		c.Stop("n1")
		start("n1", "n2:9081", "n3:9081")
		c.CheckWrites(t)
	})
}
