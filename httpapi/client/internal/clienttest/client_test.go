package clienttest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// newPair returns a client for the real server with a fake node.
func newPair(t *testing.T, node *fakenode.Node) *client.Client {
	t.Helper()
	node.Name = "n1"
	server, err := httpapi.New(httpapi.Config{Service: node, BaseURL: "https://kgs.example"})
	if err != nil {
		t.Fatal(err)
	}
	listening := httptest.NewServer(server)
	t.Cleanup(listening.Close)
	return newClient(t, listening.URL+"/")
}

func newClient(t *testing.T, addrs ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Addrs: addrs, Token: "secret", Timeout: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// must returns the result of a successful call: must(c.Take(...))(t).
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func TestKeys(t *testing.T) {
	row := &pb.Used{Purpose: pb.Purpose_LEASE, Lease: 5, Node: "n2", Term: 3, Index: 4, Time: fakenode.Now.UnixMilli()}
	node := &fakenode.Node{State: fsm.KeyState{Row: row, Link: true}}
	c, ctx := newPair(t, node), t.Context()
	keys := must(c.Take(ctx, "", 1))(t)
	if !slices.Equal(keys.Keys, []string{"k00000"}) || keys.Keyspace != "default" || keys.Meta.Node != "n1" {
		t.Errorf(`got %+v; want Keys = %q, Keyspace = "default" and Meta.Node = "n1"`,
			keys, []string{"k00000"})
	}
	keys = must(c.Take(ctx, "big", 2, client.WithIdempotencyKey("K")))(t)
	if len(keys.Keys) != 2 || keys.Keyspace != "big" || keys.Meta.Index != 7 {
		t.Errorf(`got %+v; want 2 keys, Keyspace = "big" and Meta.Index = 7`, keys)
	}
	asked := node.Asked()
	if take := asked[0].(fakenode.Call).Args[0].(cluster.TakeRequest); take.Idempotency != nil && !take.Buffered {
		t.Errorf("a plain take goes through the log: %+v", take)
	}
	if idem := asked[1].(fakenode.Call).Args[0].(cluster.TakeRequest).Idempotency; idem == nil || idem.Key != "K" {
		t.Errorf(`the given key is not sent: got %v, want Key = "K"`, idem)
	}
	if n := must(c.Return(ctx, keys.Receipt, keys.Keys))(t); n != 2 {
		t.Errorf("%d returned, want 2", n)
	}
	if args := node.Asked()[0].(fakenode.Call).Args; args[1] != fakenode.Receipt ||
		args[3].(*pb.IdempotencyKey) == nil {
		t.Errorf("return asked for %v", args)
	}
	want := client.KeyState{
		Key:      "aB3xZ9",
		Keyspace: "default",
		State:    "used",
		Purpose:  "lease",
		Link:     true,
		Lease:    &client.Lease{ID: "5", Node: "n2", Term: 3, Index: 4, Time: fakenode.Now},
	}
	if got := must(c.Inspect(ctx, "", "aB3xZ9", client.WithLocalRead()))(t); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if args := node.Asked()[0].(fakenode.Call).Args; args[0] != cluster.Local {
		t.Errorf("level %v, want %v", args[0], cluster.Local)
	}
	_, err := c.Inspect(ctx, "", "a/b")
	if !client.HasCode(err, "not_in_keyspace") {
		t.Errorf("got %v, want the code not_in_keyspace", err)
	}
}

// One Return accepts all keys of one Take.
func TestReturnOfMany(t *testing.T) {
	node := &fakenode.Node{Idempotent: true}
	c, ctx := newPair(t, node), t.Context()
	keys := make([]string, 100_000)
	for i := range keys {
		keys[i] = fmt.Sprintf("a_long_key%06d", i)
	}
	for range 2 { // the second time, the node repeats its earlier results
		if n := must(c.Return(ctx, "AQ", keys, client.WithIdempotencyKey("K")))(t); n != len(keys) {
			t.Errorf("%d returned, want %d", n, len(keys))
		}
	}
	scattered := strings.Repeat("AQ", 600_000) // like the receipt of many leases
	if n := must(c.Return(ctx, scattered, keys[:100]))(t); n != 100 {
		t.Errorf("%d returned, want 100", n)
	}
	seen, asked := map[string]bool{}, node.Asked()
	if len(asked) > 10 {
		t.Errorf("%d requests, want at most 10", len(asked))
	}
	for _, call := range asked {
		for _, key := range call.(fakenode.Call).Args[2].([]string) {
			seen[key] = true
		}
	}
	if len(seen) != len(keys) {
		t.Errorf("%d keys were named, want %d", len(seen), len(keys))
	}
}

func TestLinks(t *testing.T) {
	node := &fakenode.Node{}
	c, ctx := newPair(t, node), t.Context()
	target := "https://müller.example/?a=<1>&b=%zz#ü"
	link := must(c.CreateLink(ctx, client.NewLink{
		URL:      target,
		Alias:    "mine",
		Redirect: 301,
		Tags:     []string{"a"},
		Title:    "T",
	}))(t)
	want := client.Link{
		Key:       "mine",
		ShortURL:  "https://kgs.example/mine",
		URL:       target,
		CreatedAt: fakenode.Now,
		Redirect:  301,
		Alias:     true,
		Title:     "T",
		Tags:      []string{"a"},
		Meta:      client.Meta{Node: "n1", Index: 11},
	}
	if !reflect.DeepEqual(link, want) {
		t.Errorf("got %+v, want %+v", link, want)
	}
	_, err := c.CreateLink(ctx, client.NewLink{URL: target, Alias: "mine"})
	var e *client.Error
	if !errors.As(err, &e) ||
		e.Status != 409 ||
		e.Code != "alias_taken" ||
		e.Retryable() ||
		e.Node != "n1" ||
		e.Detail == "" {
		t.Errorf("got %#v, want a final 409 alias_taken from n1, with a detail", err)
	}
	if got := must(c.GetLink(ctx, "mine"))(t); got.URL != target {
		t.Errorf("got %+v, want URL = %q", got, target)
	}
	if got := must(c.Resolve(ctx, "mine"))(t); got != target {
		t.Errorf("resolves to %q, want %q", got, target)
	}
	next := "https://b.example/"
	changed := must(c.UpdateLink(ctx, "mine", client.LinkChange{URL: &next, Tags: new([]string)}))(t)
	if changed.URL != next || len(changed.Tags) != 0 || changed.UpdatedAt.IsZero() {
		t.Errorf("got %+v; want URL = %q, no tags and UpdatedAt.IsZero() = false", changed, next)
	}
	if err := c.DeleteLink(ctx, "mine"); err != nil {
		t.Error(err)
	}
	for _, call := range node.Asked() { // every mutation had its own key
		call := call.(fakenode.Call)
		if requests, ok := call.Args[0].([]cluster.CreateRequest); ok && requests[0].Idempotency == nil {
			t.Errorf("%s without an idempotency key", call.Method)
		}
		if strings.HasSuffix(call.Method, "eLink") && call.Args[len(call.Args)-1].(*pb.IdempotencyKey) == nil {
			t.Errorf("%s without an idempotency key", call.Method)
		}
	}
	if _, err := c.Resolve(ctx, "mine"); !client.HasCode(err, "link_not_found") {
		t.Errorf("Resolve = %v, want the code link_not_found", err)
	}
	page := must(c.ListLinks(ctx, client.LinkQuery{Limit: 1, Tag: "t", Text: "x y"}))(t)
	if len(page.Links) != 1 || page.NextCursor == "" {
		t.Fatalf("got %+v, want 1 link and NextCursor set", page)
	}
	asked := node.Asked()
	if q, want := asked[len(asked)-1].(fakenode.Call).Args[1], (fsm.ListQuery{LinkFilter: fsm.LinkFilter{Tags: []string{"t"}, Texts: []string{"x y"}}, Limit: 1}); q.(fsm.ListQuery).Limit != want.Limit {
		t.Errorf("asked for %+v, want %+v", q, want)
	}
	if page = must(c.ListLinks(ctx, client.LinkQuery{Cursor: page.NextCursor}))(t); page.NextCursor != "" || len(page.Links) != 0 {
		t.Errorf("last page %+v, want no NextCursor and no links", page)
	}
}

// Resolve does not count as a visit, and only trusts responses of a node.
func TestResolve(t *testing.T) {
	expired := &pb.Link{Url: "https://a.example/", ExpiresAt: 1}
	node := &fakenode.Node{Stored: map[string]*pb.Link{"once": {Url: "https://a.example/100%-off", MaxVisits: 1}, "expired": expired}}
	c, ctx := newPair(t, node), t.Context()
	for range 2 {
		if to, want := must(c.Resolve(ctx, "once"))(t), "https://a.example/100%-off"; to != want {
			t.Errorf("resolves to %q, want %q", to, want)
		}
	}
	for key, code := range map[string]string{"expired": "link_expired", "none": "link_not_found", "": "link_not_found"} {
		if to, err := c.Resolve(ctx, key); !client.HasCode(err, code) {
			t.Errorf("%q resolves to %q, %v", key, to, err)
		}
	}
	if to, err := c.Resolve(ctx, "ui"); err == nil {
		t.Errorf("a page resolves to %q", to)
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://kgs.example"+r.URL.Path, http.StatusMovedPermanently)
	}))
	defer proxy.Close()
	want := "https://kgs.example/once"
	if to, err := newClient(t, proxy.URL).Resolve(ctx, "once"); err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("what a proxy says: %q, %v; want an error with %q", to, err, want)
	}
}

func TestBatch(t *testing.T) {
	c, ctx := newPair(t, &fakenode.Node{}), t.Context()
	results := must(c.CreateLinks(ctx, []client.NewLink{
		{URL: "https://a.example/?<&>", Alias: "one", Title: "T"}, {URL: "ftp://x"}, {URL: "https://b.example/"},
	}))(t)
	if len(results) != 3 || results[0].Err != nil || results[2].Err != nil || results[1].Link != nil {
		t.Fatalf("got %+v; want 3 results, results[0].Err = nil, results[2].Err = nil and results[1].Link = nil",
			results)
	}
	if l := results[0].Link; l.Key != "one" || l.Title != "T" || l.URL != "https://a.example/?<&>" {
		t.Errorf(`got %+v; want Key = "one", Title = "T" and URL = "https://a.example/?<&>"`, l)
	}
	if e := results[1].Err; e.Code != "invalid_url" || e.Line != 2 || e.Status != 400 {
		t.Errorf(`got %+v; want Code = "invalid_url", Line = 2 and Status = 400`, e)
	}
	if results := must(c.CreateLinks(ctx, nil))(t); results != nil {
		t.Errorf("got %+v, want none", results)
	}
	if _, err := c.CreateLinks(ctx, make([]client.NewLink, client.MaxBatch+1)); err == nil {
		t.Error("too many links were sent")
	}
}

func TestKeyspaces(t *testing.T) {
	node := &fakenode.Node{
		Spaces: []cluster.KeyspaceStats{{Name: "default", Length: 6, Size: 64, Exhausted: time.Minute}},
		Rows:   []cluster.KeyRow{{Length: 6, KeyRow: fsm.KeyRow{Run: keyspace.Run{From: 1, To: 3}}}, {Length: 6, KeyRow: fsm.KeyRow{Run: keyspace.Run{From: 5, To: 6}}}},
	}
	c, ctx := newPair(t, node), t.Context()
	if spaces := must(c.Keyspaces(ctx))(t); len(spaces) != 1 || *spaces[0].ExhaustedInSeconds != 60 {
		t.Errorf("got %+v, want 1 space and *spaces[0].ExhaustedInSeconds = 60", spaces)
	}
	if space := must(c.Keyspace(ctx, "default"))(t); space.Size != 64 {
		t.Errorf("got %+v, want Size = 64", space)
	}
	page := must(c.KeyRows(ctx, "default", client.UnusedKeys, 1, ""))(t)
	want := client.KeyRow{Length: 6, From: 1, To: 3, Count: 2}
	if len(page.Rows) != 1 || page.Rows[0] != want {
		t.Errorf("got %+v, want 1 row and Rows[0] = %+v", page, want)
	}
	page = must(c.KeyRows(ctx, "default", client.UsedKeys, 1, page.NextCursor))(t)
	if len(page.Rows) != 1 || page.Rows[0].From != 5 || page.NextCursor != "" {
		t.Errorf("got %+v; want 1 row, Rows[0].From = 5 and no NextCursor", page)
	}
	grow := true
	if space := must(c.UpdateKeyspace(ctx, "default", client.KeyspaceChanges{Grow: &grow}))(t); !space.Grows {
		t.Errorf("got %+v, want Grows = true", space)
	}
}

func TestTokens(t *testing.T) {
	node := &fakenode.Node{}
	c, ctx := newPair(t, node), t.Context()
	made := must(c.CreateToken(ctx, client.NewToken{Role: "write", Name: "ci", TTL: 90 * time.Minute}))(t)
	want := client.Token{
		ID:        fakenode.TokenID,
		Text:      made.Text,
		Role:      "write",
		Name:      "ci",
		CreatedAt: fakenode.Now,
		ExpiresAt: fakenode.Now.Add(90 * time.Minute),
	}
	if made != want || made.Text == "" {
		t.Errorf("%+v, want %+v", made, want)
	}
	if tokens := must(c.Tokens(ctx))(t); len(tokens) != 1 ||
		tokens[0].Text != "" ||
		tokens[0].Role != "keys" ||
		!tokens[0].ExpiresAt.IsZero() {
		t.Errorf("got %+v, want one token with the role keys, without text or expiry", tokens)
	}
	if err := c.RevokeToken(ctx, made.ID); err != nil {
		t.Error(err)
	}
	node.Err = fsm.ErrLastAdmin
	if err := c.RevokeToken(ctx, made.ID); !client.HasCode(err, "last_admin") {
		t.Errorf("RevokeToken = %v, want the code last_admin", err)
	}
	node.Err = fsm.ErrOutcomeUnknown // must not be retried, because the error would differ
	node.Asked()
	if _, err := c.CreateToken(ctx, client.NewToken{Role: "read"}); !errors.Is(err, client.ErrOutcomeUnknown) ||
		len(node.Asked()) != 1 {
		t.Errorf("got %v, want len(node.Asked()) = 1 and ErrOutcomeUnknown", err)
	}
}

func TestCluster(t *testing.T) {
	node := &fakenode.Node{
		Stat: cluster.Status{
			ClusterID: "c",
			Leader:    "n2",
			Term:      4,
			Nodes:     []cluster.NodeStatus{{ID: "n1", Role: cluster.RoleFollower}},
		},
		Checks: []cluster.Check{{Name: "leader", Detail: "none"}},
	}
	c, ctx := newPair(t, node), t.Context()
	if status := must(c.ClusterStatus(ctx))(t); status.Leader != "n2" || status.Nodes[0].Role != "follower" {
		t.Errorf(`got %+v, want Leader = "n2" and Nodes[0].Role = "follower"`, status)
	}
	if err := c.Join(ctx, client.NewNode{ID: "n4", Cluster: "h:1", NonVoter: true}); err != nil {
		t.Error(err)
	}
	if err := c.Remove(ctx, "n4", true); err != nil {
		t.Error(err)
	}
	if leader := must(c.Transfer(ctx, ""))(t); leader != "n2" {
		t.Errorf(`leader %q, want "n2"`, leader)
	}
	if changed := must(c.SetClock(ctx))(t); changed != 7 { // in two requests
		t.Errorf("%d rows changed, want 7", changed)
	}
	ready, report, err := c.Ready(ctx)
	if want := "[-]leader none"; ready || err != nil || !strings.Contains(report, want) {
		t.Errorf("got %v, %q, %v; want false, %q in report and no error", ready, report, err, want)
	}
	node.Hook = func(ctx context.Context, _ string) {
		if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > 5*time.Second {
			t.Error("the deadline of a try is not sent")
		}
	}
	must(c.ClusterStatus(ctx))(t)
}
