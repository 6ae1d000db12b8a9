package requests

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A deletion by filter survives the death of the leader, and deletes exactly the links that match.
func TestBulkDeleteWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		node := &interruptedDeleter{Node: c.Node(c.Followers(leader)[0]), interrupt: func() { c.Kill(leader) }}
		requests := make([]cluster.CreateRequest, 1200)
		for i := range requests {
			requests[i].Create = &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/", Tags: []string{fmt.Sprint("t", i%2)}}}
		}
		for _, o := range node.CreateLinks(harness.Within(t, harness.ClientDeadline), requests) {
			if o.Err != nil {
				t.Fatal(o.Err)
			}
		}
		server, err := httpapi.New(httpapi.Config{Service: node, Open: true})
		if err != nil {
			t.Fatal(err)
		}
		deleted, cursor := 0, ""
		for more := true; more; more = cursor != "" {
			w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/v1/links/bulk/delete", strings.NewReader(`{"tag":"t0","cursor":"`+cursor+`"}`))
			r.Header.Set("X-Kgs-Timeout", "30s")
			server.ServeHTTP(w, r)
			var step struct {
				Count int
				Next  string `json:"next_cursor"`
			}
			if err := json.Unmarshal(w.Body.Bytes(), &step); err != nil || w.Code != 200 {
				t.Fatalf("%v, %v; want w.Code = 200 and no error", w.Body, err)
			}
			deleted, cursor = deleted+step.Count, step.Next
		}
		check.Greater(t, node.batches, 1) // or the leader has not died
		c.Restart(leader)
		c.WaitEqual(t)
		list, err := c.Node(leader).Machine().List(fsm.ListQuery{Limit: 1000})
		left := list.Links
		if err != nil || deleted != 600 || len(left) != 600 || slices.ContainsFunc(left, func(l fsm.KeyedLink) bool {
			return l.Link.Tags[0] == "t0"
		}) {
			t.Errorf("%d links were deleted and %d are left: %v", deleted, len(left), err)
		}
	})
}

// interruptedDeleter calls interrupt before its second batch of deletions.
type interruptedDeleter struct {
	*cluster.Node
	interrupt func()
	batches   int
}

func (n *interruptedDeleter) ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome {
	if n.batches++; n.batches == 2 {
		n.interrupt()
	}
	return n.Node.ChangeLinks(ctx, changes)
}
