package cluster_test

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Of many links every other one is refused, and its key goes back. Who takes keys then
// does not get those, one by one: the caller's receipt would name each of them.
func TestReceiptsStayShort(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, func(c *cluster.Config) { c.BufferMin, c.BufferMax = 0, 0 })
		n := c.Node(c.WaitLeader())
		<-time.After(5 * time.Second)
		requests := make([]cluster.CreateRequest, 4000)
		for i := range requests {
			create := &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/", Owner: "shop"}}
			if i%2 == 0 && i > 0 {
				create.MaxLinks = 1
			}
			requests[i].Create = create
		}
		refused := 0
		for _, o := range n.CreateLinks(t.Context(), requests) {
			if o.Err != nil {
				refused++
			}
		}
		for _, count := range []int{10, 100, 1000} {
			keys, err := n.TakeKeys(t.Context(), cluster.TakeRequest{Count: count})
			if err != nil {
				t.Fatal(err)
			}
			if len(keys.Receipt) > 100 {
				t.Errorf("the receipt of %d keys has %d bytes, want at most 100",
					count, len(keys.Receipt))
			}
		}
	})
}
