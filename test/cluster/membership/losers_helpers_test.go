package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// millionKeys defines a key space of a million keys.
func millionKeys(name, prefix string) *pb.CreateKeyspace {
	return &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: name, Alphabet: "0123456789", Length: 6, Prefix: prefix}}
}

func statsOf(t *testing.T, n *cluster.Node, space string) cluster.KeyspaceStats {
	t.Helper()
	stats, err := n.Keyspace(harness.Patient(t), cluster.Linearizable, space)
	check.NoError(t, err)
	return stats
}

// checkBurned fails unless the node will never issue the keys.
func checkBurned(t *testing.T, n *cluster.Node, space string, keys []string) {
	t.Helper()
	check.NotEqual(t, statsOf(t, n, space).Burned, 0)

	for _, key := range keys {
		state, err := n.Machine().Key(space, key)
		check.NoError(t, err)
		check.Equal(t, state.Row.GetPurpose().String(), "BLOCKED")
	}
}

// buffer is the most keys that a leader buffers of millionKeys.
const buffer = 10_000

func checkBurnedAtMost(t *testing.T, n *cluster.Node, space string, most uint64) {
	t.Helper()
	if burned := statsOf(t, n, space).Burned; burned > most {
		t.Errorf("%d keys of %s are burned, want at most %d", burned, space, most)
	}
}

// startShop returns a cluster that has issued keys of "orders" and codes of "gifts". Its leaders
// jump, so that a floor would cost keys, and its logs are soon compacted.
func startShop(t *testing.T) *harness.Cluster {
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		cfg.NoJumps = false
		cfg.SnapshotInterval = time.Second
		cfg.SnapshotThreshold = 1
		cfg.TrailingLogs = 1
	})

	gifts := millionKeys("gifts", "g-")
	gifts.Keyspace.Redeemable = true
	for _, space := range []*pb.CreateKeyspace{millionKeys("orders", "o-"), gifts} {
		harness.MustCreateKeyspace(t, c.Node("n3"), space)
		harness.MustTakeOf(t, c.Node("n3"), space.Keyspace.Name, 10)
	}
	c.WaitEqual(t)
	return c
}

// recoverInHaste recovers n3, lets it serve, and stops it. It returns a node of the old majority,
// which has written more since.
func recoverInHaste(t *testing.T, c *harness.Cluster, serve func(loser *cluster.Node)) (winner *cluster.Node) {
	stopAll(c)
	harness.Recover(t, c.Config("n3"))
	loser := c.Run("n3")
	harness.MustResumeAll(t, loser)
	serve(loser)
	time.Sleep(3 * time.Second)
	c.Stop("n3")

	winner = runSide(c, majority)
	writeMore(t, winner)
	writeMore(t, winner)
	return winner
}

// yieldN3 starts n3, waits until it has yielded, and reports its keys.
func yieldN3(t *testing.T, c *harness.Cluster) (burned string, err error) {
	c.Run("n3")
	c.WaitFatal(t, "n3", "a recovery has split")
	c.Stop("n3")
	return cluster.SettleFloors(t.Context(), c.Config("n3"))
}

func rejoinN3(t *testing.T, c *harness.Cluster) {
	_, err := cluster.RequestRejoin(c.Config("n3"))
	check.NoError(t, err)
	_, err = cluster.Rejoin(t.Context(), c.Config("n3"))
	check.NoError(t, err)
}
