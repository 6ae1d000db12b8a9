package membership

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// foundAgain lets the founder of a grown cluster boot first, without its volume. It returns once the others have
// stopped it, with the settings of that second cluster.
func foundAgain(t *testing.T) (*harness.Cluster, cluster.Config) {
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
