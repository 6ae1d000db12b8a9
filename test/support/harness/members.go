package harness

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The results of Role.
const (
	Voter    = "voter"
	Nonvoter = "non-voter"
	Absent   = "absent"
)

// Role returns the role of a node in the cluster.
func (c *Cluster) Role(t *testing.T, id string) (string, error) {
	asked := c.Node(c.WaitLeader())
	s, err := asked.Status(Within(t, ClientDeadline))
	if err != nil {
		return "", err
	}
	for _, n := range s.Nodes {
		if n.ID == id {
			if n.Role == cluster.RoleNonvoter {
				return Nonvoter, nil
			}
			return Voter, nil
		}
	}
	return Absent, nil
}

// WaitRole waits until the node has the role.
func (c *Cluster) WaitRole(t *testing.T, id, want string) {
	t.Helper()
	check.Await(t, id+" is "+want, func() error {
		role, err := c.Role(t, id)
		if err == nil && role != want {
			err = fmt.Errorf("it is %s", role)
			time.Sleep(25 * time.Millisecond) // each status calls all members
		}
		return err
	})
}

// WaitHealthy waits until the leader reaches every running node. The leader backs off after a failed dial.
func (c *Cluster) WaitHealthy(t *testing.T) {
	t.Helper()
	check.Await(t, "the running nodes are healthy", func() error {
		for _, n := range c.Status(t).Nodes {
			if !n.Healthy && c.Node(n.ID) != nil {
				return fmt.Errorf("%s: %s", n.ID, n.Problem)
			}
		}
		return nil
	})
}

// WaitRegistered waits until every node knows the data directories of all nodes.
func (c *Cluster) WaitRegistered(t *testing.T) {
	t.Helper()
	check.Await(t, "all nodes are registered", func() error {
		for _, id := range c.Up() {
			rows, err := c.Node(id).Machine().Nodes()
			if err != nil || len(rows) != len(c.Up()) {
				return fmt.Errorf("%s knows %v, %v", id, rows, err)
			}
		}
		return nil
	})
}

// Status returns the leader's view of the cluster.
func (c *Cluster) Status(t *testing.T) cluster.Status {
	t.Helper()
	s, err := c.Node(c.WaitLeader()).Status(Patient(t))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Remove removes a node through another one.
func (c *Cluster) Remove(t *testing.T, id string) {
	t.Helper()
	if err := c.Node(c.Followers(id)[0]).Remove(Patient(t), id, false); err != nil {
		t.Fatalf("remove %s: %v", id, err)
	}
	if c.Node(id) != nil {
		c.Kill(id)
	}
	c.WaitRole(t, id, Absent)
}

// WaitFatal waits until the node has failed, and checks the reason.
func (c *Cluster) WaitFatal(t *testing.T, id, why string) error {
	t.Helper()
	check.AwaitTrue(t, id+" fails", func() bool { return c.Fatal(id) != nil })
	err := c.Fatal(id)
	if !strings.Contains(err.Error(), why) {
		t.Errorf("%s failed with %q, want %q in the message", id, err, why)
	}
	return err
}
