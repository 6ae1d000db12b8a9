package cluster_test

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A leader that lost the others, and its office, leads again later. It sends them its
// entries at once: that they were away is no news of this term.
func TestWhoLeadsAgainSendsAtOnce(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			cfg.Heartbeat, cfg.Election = 3*time.Second, 3*time.Second
		})
		first := c.WaitLeader()
		<-time.After(5 * time.Second)
		c.Isolate(first)
		second := c.WaitLeaderOther(first)
		<-time.After(time.Minute)
		c.Heal()
		<-time.After(time.Minute)
		start := time.Now()
		if err := c.Node(second).Transfer(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		o := c.Node(second).CreateLinks(t.Context(), []cluster.CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/"}}}})
		if took := time.Since(start); o[0].Err != nil || took > 150*time.Millisecond {
			t.Errorf("the first link after %s: %v; want at most %v and no error",
				took, o[0].Err, 150*time.Millisecond)
		}
	})
}
