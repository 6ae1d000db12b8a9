package membership

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// foundAgain lets the founder of a grown cluster boot first, without its volume. It returns once the others have
// stopped it, with the settings of that second cluster.
func foundAgain(t *testing.T) (*harness.Cluster, cluster.Config) {
	return foundAgainAnd(t, func(*harness.Cluster) {})
}

// foundAgainAnd is like foundAgain, but calls serve while only the second cluster runs.
func foundAgainAnd(t *testing.T, serve func(*harness.Cluster)) (*harness.Cluster, cluster.Config) {
	c := harness.Start(t, 1, nil)
	others := []string{"n2", "n3"}
	for _, id := range others {
		c.RunJoining(id, nil)
		c.WaitRole(t, id, harness.Voter)
	}
	stopAll(c)

	second := onDir(c, "n1", t.TempDir())
	c.RunWith(second)
	c.WaitReady(t)
	serve(c)

	for _, id := range others {
		c.Restart(id)
	}
	c.WaitFatal(t, "n1", "has founded cluster")
	wantNoLocalReads(t, c.Node("n1"))
	c.Stop("n1")
	return c, second
}

func TestASecondFounderStaysStoppedUntilItRejoins(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, second := foundAgain(t)
		const url = "http://example.com/real"
		made := map[string]string{harness.MustCreate(t, c.Node("n2"), harness.LinkTo(url)): url}

		c.Net.Up("n1")
		_, err := cluster.Rejoin(harness.Patient(t), second)
		if !errors.Is(err, cluster.ErrRefused) || !strings.Contains(err.Error(), "kgs cluster replace n1") {
			t.Errorf("Rejoin = %v, want a refusal that names the command which gives up the old member", err)
		}

		c.Remove(t, "n1") // now nobody calls it
		time.Sleep(time.Minute)
		c.RunWith(second)
		c.WaitFatal(t, "n1", "has founded cluster")
		c.Stop("n1")

		rejoinAsUsual(t, c, second)
		c.CheckLinks(t, made)
	})
}

// The real cluster has "orders" too, but shuffles its keys differently, so it cannot burn the founder's keys.
func TestP1_ASecondFounderWarnsOfItsKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, second := foundAgainAnd(t, func(c *harness.Cluster) {
			c.WaitNewestCommands(t)
			harness.MustCreateKeyspace(t, c.Node("n1"), millionKeys("orders", "o-"))
			harness.MustTakeOf(t, c.Node("n1"), "orders", 10)
			time.Sleep(2 * time.Second) // until the leader has logged its count
		})
		c.WaitLeader()
		harness.MustCreateKeyspace(t, c.Node("n2"), millionKeys("orders", "o-"))
		c.Remove(t, "n1")

		log := logOfRejoin(t, c, second)

		check.Contains(t, log, "can issue keys of this node again")
		check.Contains(t, log, "kgs keys exclude FILE --keyspace orders")
		check.Equal(t, strings.Count(log, "can issue keys"), 1) // "default" has only filled its buffer
		check.Equal(t, strings.Count(log, "as soon as it has such keys"), 0)
	})
}

// logOfRejoin lets a node rejoin, and returns what the node logged before it started again.
func logOfRejoin(t *testing.T, c *harness.Cluster, cfg cluster.Config) string {
	var log strings.Builder
	cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
	c.Net.Up(cfg.NodeID)
	check.Must(cluster.RequestRejoin(cfg))
	check.Must(cluster.Rejoin(harness.Patient(t), cfg))
	return log.String()
}

// The callers may be what is left of a former cluster.
func TestAnAdminKeepsASecondFounder(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, second := foundAgain(t)
		harness.Recover(t, second)

		kept := c.RunWith(second)
		time.Sleep(5 * time.Second)
		harness.MustCreate(t, kept, harness.LinkTo("http://example.com/"))
		noneHasEnded(t, c)
	})
}

// A copy calls the address of its original, to see whether it is a clone.
func TestACopyDoesNotStopTheOnlyNodeOfItsOriginal(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.CheckWrites(t)
		dir := copyOfDir(t, c.Dir("n1"))
		recoverWith(t, onDir(c, "n1", dir), cluster.Floors{}, true)

		copied, _, _ := onAnotherHost(t, c, "n1", dir)
		harness.MustCreate(t, copied, harness.LinkTo("http://example.com/"))
		time.Sleep(5 * time.Second)
		noneHasEnded(t, c)
	})
}
