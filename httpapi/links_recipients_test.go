package httpapi

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// recipient is a personal link, as a test expects it.
type recipient struct {
	key, title, tag string
	hasClicked      bool
}

// addRecipients creates random links, of which people visit some, and bots others. It deletes a few, and returns
// the rest by key.
func addRecipients(t *testing.T, node *testNode, s *Server, random *rand.Rand) (left []recipient) {
	batch := &pb.RecordVisits{Source: 1, Number: 1, Direct: true}
	var deleted []string
	for i := range 60 {
		r := recipient{
			key:        fmt.Sprintf("k%02d", i),
			title:      []string{"r1", "r12", "R1", ""}[random.IntN(4)],
			tag:        []string{"spring", "r1"}[random.IntN(2)],
			hasClicked: random.IntN(3) == 0,
		}
		node.add(linksByKey{r.key: {Url: "https://t.org/r1", Title: r.title, Tags: []string{r.tag}}})

		if r.hasClicked {
			batch.Links = append(batch.Links, harness.VisitsOf(r.key, 1))
		}
		if random.IntN(3) == 0 {
			batch.Links = append(batch.Links, harness.BotVisitsOf(r.key, 2))
		}

		if random.IntN(10) == 0 {
			deleted = append(deleted, r.key)
		} else {
			left = append(left, r)
		}
	}

	check.NoError(t, node.Node.RecordVisits(t.Context(), batch))
	for _, key := range deleted {
		send(t, s, "DELETE", "/v1/links/"+key, "").wantStatus(204)
	}
	return left
}

// listedKeys reads all pages of a list, and sorts their keys.
func listedKeys(t *testing.T, s *Server, path string) (keys []string) {
	for cursor := ""; ; {
		var page client.LinkPage
		check.NoError(t, json.Unmarshal(send(t, s, "GET", path+"&limit=7&cursor="+cursor, "").wantStatus(200).Body.Bytes(), &page))
		for _, link := range page.Links {
			keys = append(keys, link.Key)
		}

		cursor = page.NextCursor
		if cursor == "" {
			return slices.Sorted(slices.Values(keys))
		}
	}
}

func TestAllRoutesAgreeOnTitleAndVisited(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		random := rand.New(rand.NewPCG(1, 2))
		all := addRecipients(t, node, s, random)

		for range 30 {
			visited := random.IntN(2) == 0
			filter := client.LinkFilter{Visited: &visited}
			query := fmt.Sprint("?visited=", visited)
			want := slices.DeleteFunc(slices.Clone(all), func(r recipient) bool { return r.hasClicked != visited })
			if random.IntN(2) == 0 {
				filter.Title = new("r1")
				query += "&title=r1"
				want = slices.DeleteFunc(want, func(r recipient) bool { return r.title != "r1" })
			}
			if random.IntN(2) == 0 {
				filter.Tag = "spring"
				query += "&tag=spring"
				want = slices.DeleteFunc(want, func(r recipient) bool { return r.tag != "spring" })
			}

			var keys []string
			for _, r := range want {
				keys = append(keys, r.key)
			}
			for _, path := range []string{"/v1/links" + query, "/v1/links" + query + "&order=newest", "/v1/visits/links" + query} {
				check.DeepEqual(t, listedKeys(t, s, path), keys)
			}

			send(t, s, "GET", "/v1/links"+query+"&limit=1&include=total", "").wantText(fmt.Sprintf(`"total":%d,"total_exact":true`, len(keys)))
			body := check.Must(json.Marshal(client.Bulk{LinkFilter: filter, DryRun: true}))
			check.Equal(t, send(t, s, "POST", bulkPath, string(body)).bulkStep().Count, len(keys))
			if visited && filter.Tag != "" && filter.Title == nil {
				send(t, s, "GET", "/v1/visits/reach?tag=spring", "").wantText(fmt.Sprintf(`"visited":%d,`, len(keys)))
			}
		}

		// The list of visited links reads no others.
		page, err := node.Node.List(t.Context(), cluster.Local, fsm.ListQuery{LinkFilter: fsm.LinkFilter{Visited: new(true)}, Limit: 5})
		check.NoError(t, err)
		check.Equal(t, page.Progress.Read, 0)

		send(t, s, "GET", "/v1/links?title=", "").wantProblem(400, "invalid_request", "title")
		send(t, s, "POST", bulkPath, `{"tag":"spring","title":""}`).wantProblem(400, "invalid_request", "title")
	})
}
