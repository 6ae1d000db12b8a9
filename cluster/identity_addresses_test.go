package cluster_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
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
			t.Errorf("n1, the only member left: got %v, want it ready and without a fatal error",
				err)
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

// A host of one cluster, which was never removed there, becomes one of a new cluster with
// the same node ids. The old leader still calls it: it belongs to the new one all the same.
func TestAReusedHostBelongsToItsNewCluster(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		old := harness.NewOn(t, net, "n", 3, harness.RareHeartbeats)
		for _, id := range []string{"n1", "n2", "n3"} {
			old.Run(id)
		}
		<-time.After(5 * time.Second)
		reused := old.Followers(old.WaitLeader())[0]
		old.Wipe(reused)

		hosts := map[string]string{"n1": "m1", "n2": "m2", "n3": "m3"}
		hosts[reused] = reused
		initial := map[string]string{}
		for id, host := range hosts {
			initial[id] = harness.Addr(host)
		}
		dir := t.TempDir()
		nodes := map[string]*cluster.Node{}
		start := func(id string) {
			net.Up(hosts[id])
			n, err := cluster.Open(cluster.Config{
				NodeID:         id,
				DataDir:        filepath.Join(dir, id),
				ClusterAddr:    initial[id],
				InitialCluster: initial,
				AutoInit:       true,
				Network:        net.Node(hosts[id]),
				Fatal:          func(err error) { t.Errorf("%s gives up: %v", id, err) },
			})
			if err != nil {
				t.Fatal(err)
			}
			nodes[id] = n
		}
		start(reused)
		<-time.After(time.Second)
		for id := range hosts {
			if id != reused {
				start(id)
			}
		}
		<-time.After(20 * time.Second)
		for id, n := range nodes {
			if !isReady(n) {
				t.Errorf("%s is not ready: %+v", id, n.Ready())
			}
		}
		for _, n := range nodes {
			n.Close()
		}
	})
}

// A member that is cut off does not know that a node was removed. When that node comes
// with an empty disk it has to wait, not to end: the member cannot judge it.
func TestAMemberThatIsCutOffTurnsNobodyAway(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 5, harness.RareHeartbeats)
		<-time.After(5 * time.Second) // all are registered
		leader := c.WaitLeader()
		cut, gone := c.Followers(leader)[0], c.Followers(leader)[1]
		c.Isolate(cut)
		<-time.After(time.Minute)
		if err := c.Node(leader).Remove(t.Context(), gone, false); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		c.Wipe(gone)
		c.Net.HealBoth(cut, gone)
		n := c.RunJoining(gone, func(cfg *cluster.Config) { cfg.Join = []string{harness.Addr(cut)} })
		<-time.After(20 * time.Second)
		if err := c.Fatal(gone); err != nil {
			t.Fatalf("%s gives up: %v", gone, err)
		}
		c.Heal()
		check.AwaitTrue(t, "it joins", func() bool { return isReady(n) })
	})
}
