package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// In these tests a removed node keeps running, because it can dial nobody and so never learns of its removal.
// Its name leads to another host by now, as in Kubernetes, but other nodes still have idle connections to it.

// namedCluster is a cluster whose addresses are names in DNS.
type namedCluster struct {
	*harness.Cluster
	dns *names
}

// startNamed returns three voters that have connected to each other. n1 leads.
func startNamed(t *testing.T) namedCluster {
	dns := &names{at: map[string]string{}}
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		harness.RareHeartbeats(cfg)
		cfg.Network = named{cfg.Network, dns}
	})
	c.TransferTo(t, "n1")
	time.Sleep(10 * time.Second)
	return namedCluster{c, dns}
}

// strand keeps a node from dialing, gives its name to the host spare, and removes it.
func (c namedCluster) strand(t *testing.T, id string) {
	for _, other := range c.Followers(id) {
		c.Net.ClosePort(id, other)
	}
	c.dns.put(harness.Addr(id), harness.Addr("spare"))
	check.Await(t, "the removal of "+id, func() error { return c.Node("n1").Remove(harness.Patient(t), id, false) })
}

// succeed starts a node on the host spare, under the name of a stranded one, and waits until it votes.
func (c namedCluster) succeed(t *testing.T, stranded, id string) *cluster.Node {
	host := harness.NewOn(t, c.Net, "spare", 0, harness.RareHeartbeats)
	cfg := host.Config("spare")
	cfg.NodeID = id
	cfg.ClusterAdvertise = harness.Addr(stranded)
	cfg.InitialCluster = nil
	cfg.Join = []string{harness.Addr("n1")}

	successor := host.RunWith(cfg)
	c.WaitRole(t, id, harness.Voter)
	check.NoError(t, c.Fatal(stranded))
	return successor
}

func TestP1_ARemovedDiskDoesNotVoteOnAnOldConnection(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startNamed(t)
		c.Net.CutBoth("n1", "n2")
		c.strand(t, "n2")
		c.succeed(t, "n2", "n2")
		time.Sleep(time.Minute)

		c.Split([]string{"n3"}, []string{"n1", "spare"})
		c.CheckNeverLeads(t, "n3")
	})
}

func TestP13_AFollowerCallsTheSuccessorOfARemovedDisk(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startNamed(t)
		c.Net.CutBoth("n1", "n2")
		c.strand(t, "n2")
		successor := c.succeed(t, "n2", "n2")

		check.Await(t, "the transfer", func() error { return c.Node("n1").Transfer(harness.Patient(t), "n2") })
		check.AwaitTrue(t, "the successor leads", func() bool {
			_, leads := successor.Age()
			return leads
		})

		n3 := c.Node("n3")
		key := harness.MustCreate(t, n3, harness.LinkTo("http://example.com/"))
		harness.MustTake(t, n3, 1)
		_, _, err := n3.Link(harness.Patient(t), cluster.Linearizable, key)
		check.NoError(t, err)
		check.True(t, harness.IsReady(n3), "n3 is ready")
	})
}

func TestALeaderPromotesTheSuccessorOfARemovedDisk(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startNamed(t)
		c.Net.CutBoth("n1", "n2")
		c.strand(t, "n2")

		// n1 has lost its connections to n2, but n3 has not.
		c.TransferTo(t, "n3")
		c.succeed(t, "n2", "n2")
	})
}

// The leader asks who answers at the address of a node that joins. That connection names no member.
func TestANodeJoinsAtTheAddressOfARemovedOne(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"n4", "n5"} {
		t.Run(id, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := startNamed(t)
				c.RunJoining("n4", nil)
				c.WaitRole(t, "n4", harness.Voter)
				time.Sleep(10 * time.Second)

				c.strand(t, "n4")
				c.succeed(t, "n4", id)
			})
		})
	}
}

// The dial and the question together take longer than the leader waits, so its next try needs the same connection.
func TestADistantNodeJoins(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, harness.RareHeartbeats)
		c.Net.Delay("n1", "far", 200*time.Millisecond)
		c.Net.Delay("far", "n1", 200*time.Millisecond)

		c.RunJoining("far", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRole(t, "far", harness.Nonvoter)
	})
}
