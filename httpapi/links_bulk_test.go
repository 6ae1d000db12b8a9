package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

const bulkPath = "/v1/links/bulk/delete"

// bulkServer returns a server whose node has links to any target, and a token of the admin root and
// of the writer ann.
func bulkServer(t *testing.T, links linksByKey) (s *Server, node *testNode, headers map[string]string) {
	t.Helper()
	for _, link := range links {
		link.Url = "https://t.org/"
	}
	node = nodeWith(t, links)

	headers = map[string]string{}
	for name, role := range map[string]pb.Role{"root": pb.Role_ADMIN, "ann": pb.Role_WRITE} {
		token, _ := node.addToken(&pb.CreateToken{Role: role, Name: name})
		headers[name] = "X-Api-Key: " + token
	}
	return guardedServer(t, node), node, headers
}

func (e exchange) bulkStep() (step client.BulkResult) {
	e.t.Helper()
	if err := json.Unmarshal(e.wantStatus(200).Body.Bytes(), &step); err != nil {
		e.t.Fatal(err)
	}
	return step
}

func TestBulkDeleteFilters(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		token, body, left string
		count, skipped    int
	}{
		{"root", `{"all":true}`, "", 3, 0},
		{"ann", `{"all":true}`, "b", 2, 1},
		{"ann", `{"all":true,"dry_run":true}`, "abc", 2, 1},
		{"ann", `{"owner":"bob"}`, "abc", 0, 1},
		{"root", `{"tag":"x"}`, "c", 2, 0},
		{"root", `{"tag":"x","owner":"bob"}`, "ac", 1, 0},
		{"root", `{"q":"c"}`, "ab", 1, 0},
		{"root", `{"expired":true}`, "bc", 1, 0},
		{"root", `{"expired":false}`, "a", 2, 0},
		{"root", `{"created_before":"1999-01-02T00:00:00Z"}`, "bc", 1, 0},
	} {
		check.Bubble(t, func(t *testing.T) {
			day := func(n int) int64 { return time.Date(1999, 1, n, 0, 0, 0, 0, time.UTC).UnixMilli() }
			s, node, as := bulkServer(t, linksByKey{
				"a": {Owner: "ann", Tags: []string{"x"}, CreatedAt: day(1), ExpiresAt: yesterday()},
				"b": {Owner: "bob", Tags: []string{"x"}, CreatedAt: day(2), ExpiresAt: strictjson.LastTime},
				"c": {Owner: "ann", CreatedAt: day(3)},
			})
			e := send(t, s, "POST", bulkPath, c.body, as[c.token])

			want := client.BulkResult{Count: c.count, Skipped: c.skipped}
			if strings.Contains(c.body, "dry_run") {
				want.Newest = time.UnixMilli(day(3)).UTC()
			}
			if got := e.bulkStep(); got != want {
				t.Errorf("%s: got %+v, want %+v", e.request, got, want)
			}

			page, err := node.List(t.Context(), cluster.Linearizable, fsm.ListQuery{Limit: 10})
			check.NoError(t, err)
			left := ""
			for _, link := range page.Links {
				left += link.Key
			}
			if left != c.left {
				t.Errorf("%s: the links %q are left, want %q", e.request, left, c.left)
			}
		})
	}
}

func TestBulkDeleteRefusesDoubtfulFilters(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"bulk": {Url: "https://a.example/"}})
		s := newServer(t, node)
		for _, body := range []string{``, `{}`, `{"all":false}`, `{"all":true,"tag":"x"}`, `{"tag":""}`, `{"tag":"x","q":""}`, `{"tag":"x","owner":null}`,
			`{"tag":"x","created_before":""}`, `{"created_before":"yesterday"}`, `{"tag":"x","dryrun":true}`, `{"tag":"x","cursor":"?"}`} {
			send(t, s, "POST", bulkPath, body).wantProblem(400, "invalid_request")
		}
		send(t, s, "POST", bulkPath+"?dry_run=true", `{"all":true}`).wantProblem(400, "invalid_request")
		wantUnasked(t, node)
		send(t, s, "GET", "/v1/links/bulk/stats", "").wantStatus(200) // the route hides no link
		send(t, s, "DELETE", "/v1/links/bulk", "").wantStatus(204)
	})
}

// A step ends after its time or at an error, and its cursor skips no link. It never says that nothing happened
// if something did.
func TestBulkDeleteInSteps(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{}
		for i := range 2500 {
			links[fmt.Sprint(i)] = &pb.Link{}
		}
		s, node, as := bulkServer(t, links)
		healthy := 0 // log entries until the node fails
		node.hook = func(_ context.Context, method string) {
			if healthy == 0 {
				node.err = cluster.ErrNoLeader
			} else if method == "ChangeLinks" {
				time.Sleep(400 * time.Millisecond)
				healthy--
			}
		}
		step := func(cursor string, entries int) exchange {
			healthy, node.err = entries, nil
			return send(t, s, "POST", bulkPath, `{"all":true,"cursor":"`+cursor+`"}`, as["root"])
		}

		step("", 0).wantProblem(503, "no_leader")
		failed := step("", 1).bulkStep()
		check.Equal(t, failed.Count, bulkEntry)

		long := step(failed.NextCursor, 9999).bulkStep()
		check.NotEqual(t, long.NextCursor, "")

		// The node deletes only the first links of an entry.
		partial := guardedServer(t, partialNode{node, 3})
		send(t, partial, "POST", bulkPath, `{"all":true,"cursor":"`+long.NextCursor+`"}`, as["root"]).wantProblem(504, "outcome_unknown")

		last := step(long.NextCursor, 9999).bulkStep()
		check.Equal(t, last.NextCursor, "")
		check.Equal(t, failed.Count+long.Count+3+last.Count, 2500)
		check.Equal(t, node.counts().Links, 0)
	})
}

func TestABulkActionPausesOnlyWhileOthersWrite(t *testing.T) {
	t.Parallel()
	for _, othersWrite := range []bool{false, true} {
		check.Bubble(t, func(t *testing.T) {
			links := map[string]*pb.Link{}
			for i := range bulkEntry + 1 {
				links[fmt.Sprint(i)] = &pb.Link{}
			}
			s, node, as := bulkServer(t, links)

			const turn = 100 * time.Millisecond
			node.hook = func(_ context.Context, method string) {
				if method != "ChangeLinks" {
					return
				}
				time.Sleep(turn)
				if othersWrite {
					node.tokenFor(pb.Role_READ)
				}
			}

			began := time.Now()
			check.Equal(t, send(t, s, "POST", bulkPath, `{"all":true}`, as["root"]).bulkStep().Count, bulkEntry+1)
			check.Equal(t, time.Since(began) >= 3*turn, othersWrite)
		})
	}
}

// partialNode loses its leader after some changes of a call.
type partialNode struct {
	*testNode
	changes int
}

func (n partialNode) ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome {
	refused := slices.Repeat([]cluster.Outcome{{Err: cluster.ErrNoLeader}}, len(changes)-n.changes)
	return append(n.Node.ChangeLinks(ctx, changes[:n.changes]), refused...)
}

// Entries end in the middle of pages. Each link still counts once.
func TestBulkDeleteCountsAcrossPages(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{}
		for i := range 900 {
			links[fmt.Sprint(i)] = []*pb.Link{{Owner: "ann", ExpiresAt: yesterday()}, {Owner: "bob", ExpiresAt: yesterday()}, {Owner: "ann"}}[i%3]
		}
		s, node, as := bulkServer(t, links)
		for i, body := range []string{`{"expired":true,"dry_run":true}`, `{"expired":true}`} {
			got := send(t, s, "POST", bulkPath, body, as["ann"]).bulkStep()
			check.Equal(t, got.Count, 300)
			check.Equal(t, got.Skipped, 300)
			check.Equal(t, int(node.counts().Links), 900-300*i)
		}
	})
}

// A link that stops matching while an earlier entry is in flight is not deleted.
func TestBulkDeleteReadsBeforeEachEntry(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{"z": {ExpiresAt: yesterday()}}
		for i := range bulkEntry {
			links[fmt.Sprint(i)] = &pb.Link{ExpiresAt: yesterday()}
		}
		s, node, as := bulkServer(t, links)
		node.hook = func(ctx context.Context, method string) {
			if method == "ChangeLinks" {
				extend := &pb.UpdateLink{Key: "z", ExpiresAt: new(int64(strictjson.LastTime))}
				check.NoError(t, harness.Update(ctx, node.Node, extend, nil).Err)
			}
		}

		got := send(t, s, "POST", bulkPath, `{"expired":true}`, as["root"]).bulkStep()
		check.Equal(t, got.Count, bulkEntry)
		check.Equal(t, node.stored("z").ExpiresAt, strictjson.LastTime)
	})
}

// A step that reports progress instead of an unknown outcome says that its count may be too low.
func TestBulkDeleteWithUnknownOutcome(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{}
		for i := range bulkEntry + 1 {
			links[fmt.Sprint(i)] = &pb.Link{}
		}
		s, node, as := bulkServer(t, links)
		node.hook = func(_ context.Context, method string) {
			if method == "ChangeLinks" && node.counts().Links == 1 {
				node.err = fsm.ErrOutcomeUnknown
			}
		}
		send(t, s, "POST", bulkPath, `{"all":true}`, as["root"]).wantStatus(200).wantText(`"undercounted":true`)
	})
}
