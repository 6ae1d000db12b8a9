package membership

import (
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A running node is removed. It asks the other members whether it still belongs to the cluster, because with
// long heartbeats it would notice the leader's silence too late.
func TestANodeThatLeavesHearsOfItsRemoval(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		left := make(chan error, 1)
		var c *harness.Cluster
		c = harness.Start(t, 3, func(cfg *cluster.Config) {
			id := cfg.NodeID
			cfg.Heartbeat, cfg.Election = 5*time.Second, 5*time.Second
			cfg.Leave = func() { go func() { left <- c.Node(id).Left(t.Context()) }() }
		})
		gone := c.Followers(c.Leader())[0]
		if err := c.Node(c.Followers(gone)[0]).Remove(harness.Patient(t), gone, false); err != nil {
			t.Fatal(err)
		}
		if err := <-left; !errors.As(err, new(*cluster.RefusedError)) {
			t.Errorf("%s ended with: got %v, want a *cluster.RefusedError", gone, err)
		}
		c.Kill(gone)
	})
}
