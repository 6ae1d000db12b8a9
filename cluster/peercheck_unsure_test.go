package cluster_test

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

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
