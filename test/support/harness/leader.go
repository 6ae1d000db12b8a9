package harness

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Leader returns the id of the node that leads and serves requests, or "" if there is none or more than one.
func (c *Cluster) Leader() string {
	leader := ""
	for _, id := range c.Up() {
		if node := c.Node(id); node != nil {
			if _, leading := node.Age(); leading {
				if leader != "" {
					return ""
				}
				leader = id
			}
		}
	}
	return leader
}

// WaitLeader waits until exactly one node leads.
func (c *Cluster) WaitLeader() string {
	c.T.Helper()
	var leader string
	check.AwaitTrue(c.T, "a leader", func() bool {
		leader = c.Leader()
		return leader != ""
	})
	return leader
}

// WaitLeaderOther waits until a node other than old leads, even if old still leads, too.
func (c *Cluster) WaitLeaderOther(old string) string {
	c.T.Helper()
	var leader string
	check.AwaitTrue(c.T, "a leader other than "+old, func() bool {
		for _, id := range c.Up() {
			if id == old {
				continue
			}
			if _, leading := c.Node(id).Age(); leading {
				leader = id
				return true
			}
		}
		return false
	})
	return leader
}

// Followers returns the running nodes other than id.
func (c *Cluster) Followers(id string) []string {
	var others []string
	for _, other := range c.Up() {
		if other != id {
			others = append(others, other)
		}
	}
	return others
}

// Isolate cuts a node off from all others, in both directions.
func (c *Cluster) Isolate(id string) {
	for _, other := range c.Up() {
		if other != id {
			c.Net.CutBoth(id, other)
		}
	}
}

// Heal restores all links.
func (c *Cluster) Heal() { c.Net.HealAll() }

// WaitEqual waits until all running nodes have the same digest of their state at the same log index.
func (c *Cluster) WaitEqual(t testing.TB) {
	t.Helper()
	check.Await(t, "equal states", func() error {
		up := c.Up()
		for _, id := range up { // a digest reads the whole state
			if want, got := c.Node(up[0]).Machine().Applied(), c.Node(id).Machine().Applied(); got != want {
				return fmt.Errorf("%s is at log index %d, %s at %d", up[0], want, id, got)
			}
		}
		var first string
		var index uint64
		var digest [32]byte
		for _, id := range up {
			i, d, err := c.Node(id).Machine().Digest()
			switch {
			case err != nil:
				return err
			case first == "":
				first = id
				index = i
				digest = d
			case i == index && !bytes.Equal(d[:], digest[:]):
				t.Fatalf("%s and %s differ at log index %d", first, id, i)
			case i != index:
				return fmt.Errorf("%s is at log index %d, %s at %d", first, index, id, i)
			}
		}
		return nil
	})
	for _, id := range c.Up() {
		if err := c.Fatal(id); err != nil {
			t.Fatalf("%s has failed: %v", id, err)
		}
	}
}

// CheckNeverLeads fails if one of the nodes is elected within many election timeouts.
func (c *Cluster) CheckNeverLeads(t *testing.T, ids ...string) {
	t.Helper()
	isLeaders := func(check cluster.Check) bool { return check.Name == "leading" }

	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, id := range ids {
			if slices.ContainsFunc(c.Node(id).Ready(), isLeaders) {
				t.Fatalf("%s leads without a majority", id)
			}
		}
	}
}
