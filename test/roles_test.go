package test

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/harness"
)

const (
	voter    = "voter"
	nonvoter = "non-voter"
	absent   = "absent"
)

// roleOf returns the role of a node in the cluster.
func roleOf(t *testing.T, c *harness.Cluster, id string) (string, error) {
	asked := c.Node(c.WaitLeader())
	s, err := asked.Status(within(t, clientDeadline))
	if err != nil {
		return "", err
	}
	for _, n := range s.Nodes {
		if n.ID == id {
			if n.Role == cluster.RoleNonvoter {
				return nonvoter, nil
			}
			return voter, nil
		}
	}
	return absent, nil
}

// awaitHealthy waits until the leader reaches every running node. The leader backs off after a failed dial.
func awaitHealthy(t *testing.T, c *harness.Cluster) {
	t.Helper()
	check.Await(t, "the running nodes are healthy", func() error {
		for _, n := range mustStatus(t, c).Nodes {
			if !n.Healthy && c.Node(n.ID) != nil {
				return fmt.Errorf("%s: %s", n.ID, n.Problem)
			}
		}
		return nil
	})
}

// awaitRole waits until the node has the role.
func awaitRole(t *testing.T, c *harness.Cluster, id, want string) {
	t.Helper()
	check.Await(t, id+" is "+want, func() error {
		role, err := roleOf(t, c, id)
		if err == nil && role != want {
			err = fmt.Errorf("it is %s", role)
		}
		return err
	})
}
