package membership

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestASurvivorKnowsTheTimeOfItsLastWrite(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		time.Sleep(5 * time.Second)
		before := time.Now().Truncate(time.Millisecond)
		harness.MustCreate(t, c.Node("n3"), harness.AliasTo("last-link", "http://example.com/"))
		after := time.Now()

		time.Sleep(5 * time.Second)
		c.Kill("n3")
		stopAll(c)
		time.Sleep(time.Minute) // n3 closes its files in the background

		if got := harness.Recover(t, c.Config("n3")).LastWrite; got.Before(before) || got.After(after) {
			t.Errorf("LastWrite = %v, want from %v to %v", got, before, after)
		}
	})
}

func TestALoneLostNodeSaysThatAnotherSideRuns(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitEqual(t)
		leader := c.TransferTo(t, "n1")
		c.Stop("n3")
		writeMore(t, leader)
		stopAll(c)

		harness.Recover(t, c.Config("n3"))
		c.Run("n3")
		lost := c.Run("n1")
		check.AwaitTrue(t, "the check of the leader names n3", func() bool {
			return slices.ContainsFunc(lost.Ready(), func(c cluster.Check) bool {
				return !c.OK && c.OtherSide && strings.Contains(c.Detail, "and another side of this cluster runs on n3")
			})
		})
	})
}
