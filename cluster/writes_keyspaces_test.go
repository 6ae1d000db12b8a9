package cluster_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Batches with links of two key spaces, or of one under both of its names, do not wait
// for each other's keys.
func TestBatchesOfTwoKeySpacesGetTheirKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	for _, spaces := range [][2]string{{"a", "b"}, {"", "default"}} {
		t.Run(spaces[0]+" "+spaces[1], func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 1, func(c *cluster.Config) { c.BufferMin, c.BufferMax = 100, 600 })
				n := c.Node(c.WaitLeader())
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				for i, space := range []string{"a", "b"} {
					if _, err := n.CreateKeyspace(ctx, &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: space, Alphabet: keyspace.Base62, Length: uint32(7 + i)}}, nil); err != nil {
						t.Fatal(err)
					}
				}
				var batches sync.WaitGroup
				for range 4 {
					batches.Go(func() {
						requests := make([]cluster.CreateRequest, 5000)
						for i := range requests {
							requests[i].Create = &pb.CreateLink{Keyspace: spaces[i%2], Link: &pb.Link{Url: "http://example.com/"}}
						}
						for i, o := range n.CreateLinks(ctx, requests) {
							if o.Err != nil {
								t.Errorf("link %d: %v", i, o.Err)
								return
							}
						}
					})
				}
				batches.Wait()
			})
		})
	}
}
