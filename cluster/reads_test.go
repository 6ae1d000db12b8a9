package cluster_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// What one node was told, FindLinks sees on another, however far behind that is.
func TestFindLinksOnASlowNode(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var slow atomic.Value
		slow.Store("")
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			id := cfg.NodeID
			cfg.SlowApplies(func() {
				if slow.Load() == id {
					<-time.After(100 * time.Millisecond)
				}
			})
		})
		<-time.After(10 * time.Second) // all have settled
		leader := c.WaitLeader()
		slow.Store(c.Followers(leader)[0])
		for _, key := range []string{"stays", "deleted"} {
			create := &pb.CreateLink{Alias: key, Link: &pb.Link{Url: "http://example.com/"}}
			if o := c.Node(leader).CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
				t.Fatal(o.Err)
			}
		}
		if o := harness.Delete(t.Context(), c.Node(leader), "deleted"); o.Err != nil {
			t.Fatal(o.Err)
		}
		var links []*pb.Link
		err := c.Node(slow.Load().(string)).FindLinks(t.Context(), []string{"stays", "deleted", "never"}, func(_ int, _ string, link *pb.Link) {
			links = append(links, link)
		})
		if want := "http://example.com/"; err != nil || links[0].GetUrl() != want || links[1] != nil || links[2] != nil {
			t.Errorf("got %v, %v; want links[0].Url = %q, links[1] = nil, links[2] = nil and no error",
				links, err, want)
		}
	})
}
