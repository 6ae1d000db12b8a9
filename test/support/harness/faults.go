package harness

import (
	"cmp"
	"errors"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Fault injects a fault, calls between and repairs the fault.
type Fault struct {
	Name string
	Run  func(t *testing.T, c *Cluster, between func())
}

// Faults contains faults of all kinds. After each, all nodes are up and all links work.
var Faults = []Fault{
	{"kill the leader", func(t *testing.T, c *Cluster, between func()) {
		leader := c.WaitLeader()
		c.Kill(leader)
		between()
		c.Restart(leader)
	}},
	{"transfer", func(t *testing.T, c *Cluster, between func()) {
		c.Transfer(t)
		between()
	}},
	{"isolate the leader", func(t *testing.T, c *Cluster, between func()) {
		leader := c.WaitLeader()
		c.Isolate(leader)
		c.WaitLeaderOther(leader)
		between()
		c.Heal()
	}},
	{"stop the leader", func(t *testing.T, c *Cluster, between func()) {
		leader := c.WaitLeader()
		c.Stop(leader)
		between()
		c.Restart(leader)
	}},
	{"leader hears nobody", func(t *testing.T, c *Cluster, between func()) {
		leader := c.WaitLeader()
		for _, other := range c.Followers(leader) {
			c.Net.Cut(other, leader)
		}
		c.WaitLeaderOther(leader)
		between()
		c.Heal()
	}},
	{"kill a follower", func(t *testing.T, c *Cluster, between func()) {
		follower := c.Followers(c.WaitLeader())[0]
		c.Kill(follower)
		between()
		c.Restart(follower)
	}},
	{"nobody hears the leader", func(t *testing.T, c *Cluster, between func()) {
		leader := c.WaitLeader()
		for _, other := range c.Followers(leader) {
			c.Net.Cut(leader, other)
		}
		c.WaitLeaderOther(leader)
		between()
		c.Heal()
	}},
	{"reset the leader's connections", func(t *testing.T, c *Cluster, between func()) {
		c.Net.KillConns(c.WaitLeader())
		between()
	}},
}

// Transfer moves leadership to another node. It retries, because a transfer is refused during an election or
// if the target does not answer in time.
func (c *Cluster) Transfer(t *testing.T) {
	t.Helper()
	check.Await(t, "a transfer", func() error {
		leader := c.WaitLeader()
		return c.Node(leader).Transfer(Within(t, ClientDeadline), c.Followers(leader)[0])
	})
}

// TransferTo makes a node the leader.
func (c *Cluster) TransferTo(t *testing.T, id string) *cluster.Node {
	t.Helper()
	check.Await(t, "leadership of "+id, func() error {
		if leader := c.WaitLeader(); leader != id {
			return cmp.Or(c.Node(leader).Transfer(Within(t, ClientDeadline), id), errors.New(leader+" leads"))
		}
		return nil
	})
	return c.Node(id)
}

// Split cuts all links between the nodes of one side and those of the other.
func (c *Cluster) Split(side, other []string) {
	for _, a := range side {
		for _, b := range other {
			c.Net.CutBoth(a, b)
		}
	}
}
