package cluster_test

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// The address of a former member belongs to another cluster now. A node that restarts
// with the flags of its first start, which name it, is still one of its cluster.
func TestAFormerMembersAddressEndsNobody(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		c := harness.NewOn(t, net, "n", 3, harness.RareHeartbeats)
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Run(id)
		}
		c.WaitLeader()
		n4 := c.RunJoining("n4", nil)
		check.AwaitTrue(t, "n4 is ready", func() bool { return isReady(n4) })
		<-time.After(5 * time.Second) // it is a voter
		if err := n4.Remove(t.Context(), "n2", false); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Second)
		c.Wipe("n2")
		other := harness.NewOn(t, net, "n", 2, harness.RareHeartbeats)
		cfg := other.Config("n2")
		cfg.InitialCluster = map[string]string{"n2": harness.Addr("n2")}
		other.RunWith(cfg)
		<-time.After(5 * time.Second)

		c.Stop("n3")
		c.Stop("n1")
		n1 := c.Restart("n1")
		<-time.After(10 * time.Second)
		if err := c.Fatal("n1"); err != nil {
			t.Fatalf("n1 gives up: %v", err)
		}
		if !isReady(n1) {
			t.Error("n1 is not ready")
		}

		c.Restart("n3")
		<-time.After(5 * time.Second)
		for _, id := range []string{"n3", "n4"} {
			if err := n1.Remove(t.Context(), id, false); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
			c.Stop(id)
		}
		c.Stop("n1")
		n1 = c.Restart("n1")
		<-time.After(10 * time.Second)
		if err := c.Fatal("n1"); err != nil || !isReady(n1) {
			t.Errorf("n1, the only member left: %v", err)
		}
	})
}

func isReady(n *cluster.Node) bool {
	for _, check := range n.Ready() {
		if !check.OK {
			return false
		}
	}
	return true
}
