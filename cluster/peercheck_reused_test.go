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
				NodeID: id, DataDir: filepath.Join(dir, id), ClusterAddr: initial[id], InitialCluster: initial, Network: net.Node(hosts[id]),
				Fatal: func(err error) { t.Errorf("%s gives up: %v", id, err) },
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
