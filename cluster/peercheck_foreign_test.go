package cluster_test

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// One of three is lost, and its address belongs to another cluster now. The other two
// start again after a power loss, the second one some time after the first.
func TestALostMembersAddressEndsNobody(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		c := harness.NewOn(t, net, "n", 3, harness.RareHeartbeats)
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Run(id)
		}
		c.WaitLeader()
		<-time.After(5 * time.Second)
		c.Wipe("n3")
		c.Stop("n1")
		c.Stop("n2")
		other := harness.NewOn(t, net, "n", 3, harness.RareHeartbeats)
		cfg := other.Config("n3")
		cfg.InitialCluster = map[string]string{"n3": harness.Addr("n3")}
		other.RunWith(cfg)
		<-time.After(5 * time.Second)

		c.Restart("n1")
		<-time.After(10 * time.Second)
		if err := c.Fatal("n1"); err != nil {
			t.Fatalf("n1 gives up: %v", err)
		}
		c.Restart("n2")
		check.AwaitTrue(t, "ready", func() bool { return isReady(c.Node("n1")) && isReady(c.Node("n2")) })
	})
}
