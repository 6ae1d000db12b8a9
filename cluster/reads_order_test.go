package cluster_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A follower may apply an entry before the leader does. Who has read it there must
// find it at the leader, too.
func TestLinearizableReadsNeverGoBackInTime(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var slow atomic.Value
		slow.Store("")
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			id := cfg.NodeID
			cfg.SlowApplies(func() {
				if slow.Load() == id {
					<-time.After(50 * time.Millisecond)
				}
			})
		})
		leader := c.Node(c.WaitLeader())
		follower := c.Node(c.Followers(leader.ID())[0])
		create := &pb.CreateLink{Alias: "known", Link: &pb.Link{Url: "http://example.com/old"}}
		if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
		slow.Store(leader.ID())
		url := "http://example.com/new"
		changed := make(chan error, 1)
		go func() {
			changed <- harness.Update(t.Context(), leader, &pb.UpdateLink{Key: "known", Url: &url}, nil).Err
		}()
		read := func(n *cluster.Node, l cluster.Level) string {
			_, link, err := n.Link(t.Context(), l, "known")
			if err != nil {
				t.Fatal(err)
			}
			return link.Url
		}
		for read(follower, cluster.Local) != url {
			<-time.After(time.Millisecond)
		}
		synctest.Wait() // the link is visible a moment before Applied counts its entry
		if leader.Machine().Applied() >= follower.Machine().Applied() {
			t.Fatal("the follower is not ahead: this test shows nothing")
		}
		if got := read(leader, cluster.Linearizable); got != url {
			t.Errorf("the follower shows %s, the leader afterwards %s", url, got)
		}
		if err := <-changed; err != nil {
			t.Error(err)
		}
	})
}
