package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const bulkPath = "/v1/links/bulk/delete"

// bulkNode lists the stored links. It ignores the tag, like an outdated index.
type bulkNode struct{ *fakenode.Node }

func (n bulkNode) Links(_ context.Context, _ cluster.Level, q fsm.LinkQuery) (page cluster.LinkPage, err error) {
	for _, key := range slices.Sorted(maps.Keys(n.Stored)) {
		if key > q.After && strings.Contains(key, q.Text) {
			if page.Links = append(page.Links, fsm.KeyedLink{Key: key, Link: n.Stored[key]}); len(page.Links) == q.Limit {
				page.Next = key
				break
			}
		}
	}
	return page, nil
}

func bulkServer(t *testing.T, links map[string]*pb.Link) (*Server, *fakenode.Node) {
	node := &fakenode.Node{
		Name:   "n1",
		Stored: links,
		Roles:  map[string]pb.Role{"root": pb.Role_ADMIN, "ann": pb.Role_WRITE},
	}
	return serverWith(t, Config{Service: bulkNode{node}, Auth: true}), node
}

func (e exchange) bulkStep() (step client.BulkResult) {
	e.t.Helper()
	if err := json.Unmarshal(e.wantStatus(200).Body.Bytes(), &step); err != nil {
		e.t.Fatal(err)
	}
	return step
}

func TestBulkDeleteFilters(t *testing.T) {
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
		{"root", `{"created_before":"1970-01-01T00:00:02Z"}`, "bc", 1, 0},
	} {
		check.Bubble(t, func(t *testing.T) {
			s, node := bulkServer(t, map[string]*pb.Link{
				"a": {Owner: "ann", Tags: []string{"x"}, CreatedAt: 1000, ExpiresAt: 5000},
				"b": {Owner: "bob", Tags: []string{"x"}, CreatedAt: 2000, ExpiresAt: strictjson.LastTime},
				"c": {CreatedAt: 3000},
			})
			got := send(t, s, "POST", bulkPath, c.body, "X-Api-Key: "+c.token).bulkStep()
			if strings.Contains(c.body, "dry_run") != (got.Newest.UnixMilli() == 3000) {
				t.Errorf("%s: the newest link is from %v", c.body, got.Newest)
			}
			got.Newest = time.Time{}
			if left := strings.Join(slices.Sorted(maps.Keys(node.Stored)), ""); left != c.left ||
				got != (client.BulkResult{Count: c.count, Skipped: c.skipped}) {
				t.Errorf("%s %s: %+v, and %q are left", c.token, c.body, got, left)
			}
		})
	}
}

func TestBulkDeleteRefusesDoubtfulFilters(t *testing.T) {
	node := &fakenode.Node{Stored: map[string]*pb.Link{"bulk": {Url: "https://a.example/"}}}
	s := newServer(t, node)
	for _, body := range []string{``, `{}`, `{"all":false}`, `{"all":true,"tag":"x"}`, `{"tag":""}`, `{"tag":"x","q":""}`, `{"tag":"x","owner":null}`,
		`{"tag":"x","created_before":""}`, `{"created_before":"yesterday"}`, `{"tag":"x","dryrun":true}`, `{"tag":"x","cursor":"?"}`} {
		send(t, s, "POST", bulkPath, body).wantProblem(400, "invalid_request")
	}
	send(t, s, "POST", bulkPath+"?dry_run=true", `{"all":true}`).wantProblem(400, "invalid_request")
	wantUnasked(t, node)
	send(t, s, "GET", "/v1/links/bulk/stats", "").wantStatus(200) // the route hides no link
	send(t, s, "DELETE", "/v1/links/bulk", "").wantStatus(204)
}

// A step ends after its time or at an error, and its cursor skips no link. It never says that nothing happened
// if something did.
func TestBulkDeleteInSteps(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{}
		for i := range 2500 {
			links[fmt.Sprint(i)] = &pb.Link{}
		}
		s, node := bulkServer(t, links)
		healthy := 0 // calls until the node fails
		node.Hook = func(context.Context, string) {
			time.Sleep(300 * time.Microsecond)
			if node.Err, healthy = nil, healthy-1; healthy < 0 {
				node.Err = cluster.ErrNoLeader
			}
		}
		step := func(cursor string, calls int) exchange {
			healthy = calls
			return send(t, s, "POST", bulkPath, `{"all":true,"cursor":"`+cursor+`"}`, "X-Api-Key: root")
		}
		step("", 0).wantProblem(503, "no_leader")
		step("", 3).wantProblem(504, "outcome_unknown")
		failed := step("", bulkEntry+3).bulkStep()
		long := step(failed.NextCursor, 9999).bulkStep()
		last := step(long.NextCursor, 9999).bulkStep()
		if failed.Count != bulkEntry+3 ||
			long.NextCursor == "" ||
			last.NextCursor != "" ||
			3+failed.Count+long.Count+last.Count != 2500 ||
			len(links) > 0 {
			t.Errorf("%+v, %+v, %+v; %d links are left", failed, long, last, len(links))
		}
	})
}

// Entries end in the middle of pages. Each link still counts once.
func TestBulkDeleteCountsAcrossPages(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{}
		for i := range 900 {
			links[fmt.Sprint(i)] = []*pb.Link{{Owner: "ann", ExpiresAt: 1}, {Owner: "bob", ExpiresAt: 1}, {Owner: "ann"}}[i%3]
		}
		s, _ := bulkServer(t, links)
		for i, body := range []string{`{"expired":true,"dry_run":true}`, `{"expired":true}`} {
			if got := send(t, s, "POST", bulkPath, body, "X-Api-Key: ann").bulkStep(); got.Count != 300 ||
				got.Skipped != 300 ||
				len(links) != 900-300*i {
				t.Errorf("%s: %+v; %d links are left", body, got, len(links))
			}
		}
	})
}

// A link that stops matching while an earlier entry is in flight is not deleted.
func TestBulkDeleteReadsBeforeEachEntry(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{"z": {ExpiresAt: 1}}
		for i := range bulkEntry {
			links[fmt.Sprint(i)] = &pb.Link{ExpiresAt: 1}
		}
		s, node := bulkServer(t, links)
		node.Hook = func(_ context.Context, call string) {
			if call == "DeleteLink" && len(links) == 2 {
				links["z"] = &pb.Link{ExpiresAt: strictjson.LastTime}
			}
		}
		if got := send(t, s, "POST", bulkPath, `{"expired":true}`, "X-Api-Key: root").bulkStep(); got.Count != bulkEntry || links["z"] == nil {
			t.Errorf("the extended link was deleted: %+v", got)
		}
	})
}

// A step that reports progress instead of an unknown outcome says that its count may be too low.
func TestBulkDeleteWithUnknownOutcome(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		links := map[string]*pb.Link{}
		for i := range bulkEntry + 1 {
			links[fmt.Sprint(i)] = &pb.Link{}
		}
		s, node := bulkServer(t, links)
		node.Hook = func(context.Context, string) {
			if len(links) == 1 {
				node.Err = fsm.ErrOutcomeUnknown
			}
		}
		if got := send(t, s, "POST", bulkPath, `{"all":true}`, "X-Api-Key: root").wantStatus(200).Body.String(); !strings.Contains(got, `"undercounted":true`) {
			t.Error(got)
		}
	})
}
