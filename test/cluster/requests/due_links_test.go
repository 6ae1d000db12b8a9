package requests

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestAFollowerDeletesDueLinksAtOnceAndThenWritesNothing(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitNewestCommands(t)
		node, ctx := c.Node(c.Followers(c.WaitLeader())[0]), harness.Patient(t)

		// The first link expired two hours ago, and all others two days ago.
		requests := make([]cluster.CreateRequest, 300)
		for i := range requests {
			expiry := time.Now().Add(-48 * time.Hour)
			if i == 0 {
				expiry = time.Now().Add(-2 * time.Hour)
			}
			requests[i].Create = &pb.CreateLink{
				Link:    &pb.Link{Url: "https://a.example/", ExpiresAt: expiry.UnixMilli()},
				History: &pb.LinkHistory{CreatedAt: expiry.UnixMilli() - 1},
			}
		}
		for _, created := range node.CreateLinks(ctx, requests) {
			check.NoError(t, created.Err)
		}
		check.NoError(t, node.SetRetention(ctx, &pb.SetRetention{ExpiredKept: int64(fsm.ShortestRetention), Force: true}, nil).Err)

		check.NoError(t, node.DeleteDueLinks(ctx))
		check.Equal(t, check.Must(node.Counts(ctx, cluster.Local)).Links, 1)

		time.Sleep(time.Minute) // the leader refills its buffer of keys
		applied := node.Machine().Applied()
		check.NoError(t, node.DeleteDueLinks(harness.Patient(t)))
		time.Sleep(10 * time.Second)
		check.Equal(t, node.Machine().Applied(), applied)
	})
}
