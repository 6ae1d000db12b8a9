package clienttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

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
	c, ctx := connect(t, startNode(t)), t.Context()
	one := must(c.Take(ctx, "", 1))(t)
	if len(one.Keys) != 1 || one.Keyspace != "default" || one.Meta.Node != "n1" {
		t.Errorf("got %+v, want one key of default from n1", one)
	}

	must(c.CreateKeyspace(ctx, client.NewKeyspace{Name: "big", Alphabet: "base62", Length: 8}))(t)
	keys := must(c.Take(ctx, "big", 2, client.WithIdempotencyKey("K")))(t)
	if len(keys.Keys) != 2 || keys.Keyspace != "big" || keys.Meta.Index == 0 {
		t.Fatalf("got %+v, want two keys of big, and a log index", keys)
	}
	if again := must(c.Take(ctx, "big", 2, client.WithIdempotencyKey("K")))(t); !slices.Equal(again.Keys, keys.Keys) {
		t.Errorf("the same idempotency key gives %q, want %q", again.Keys, keys.Keys)
	}

	state := must(c.Inspect(ctx, "big", keys.Keys[0], client.WithLocalRead()))(t)
	if state.Key != keys.Keys[0] || state.State != "used" || state.Purpose != "lease" || state.Link ||
		state.Lease == nil || state.Lease.Node != "n1" || state.Lease.Time.IsZero() {
		t.Errorf("got %+v, want a used key without a link, from a lease of n1", state)
	}
	if _, err := c.Inspect(ctx, "", "a/b"); !client.HasCode(err, "not_in_keyspace") {
		t.Errorf("got %v, want the code not_in_keyspace", err)
	}
	check.Equal(t, must(c.Return(ctx, keys.Receipt, keys.Keys))(t), 2)
}

// One Return accepts all keys of one Take. In real time, a busy machine could outlast the call's timeout.
func TestReturnOfMany(t *testing.T) {
	if testing.Short() {
		t.Skip("a return of 100,000 keys is slow under the race detector")
	}

	check.Bubble(t, func(t *testing.T) {
		c, _ := serve(t, false, nodes{{healthy}}).client(t, client.Config{})
		ctx := t.Context()
		must(c.CreateKeyspace(ctx, client.NewKeyspace{Name: "long", Alphabet: "0123456789", Length: 16}))(t)
		keys := must(c.Take(ctx, "long", 100_000))(t)

		for range 2 { // the second time, the node repeats its earlier results
			check.Equal(t, must(c.Return(ctx, keys.Receipt, keys.Keys, client.WithIdempotencyKey("K")))(t), len(keys.Keys))
		}
		check.Equal(t, must(c.Inspect(ctx, "long", keys.Keys[len(keys.Keys)-1]))(t).Purpose, "returned")
	})
}

// The receipt of many leases is long, and each part of a return repeats it.
func TestLongReceiptNeedsFewRequests(t *testing.T) {
	var requests atomic.Int32
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		keys := slices.Repeat([]string{"aB3xZ9"}, 100)
		check.Equal(t, must(c.Return(t.Context(), strings.Repeat("AQ", 600_000), keys))(t), 100)
	}, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		var request struct{ Keys []string }
		json.NewDecoder(r.Body).Decode(&request)
		fmt.Fprintf(w, `{"returned":%d}`, len(request.Keys))
	})
	if n := requests.Load(); n > 2 {
		t.Errorf("%d requests, want at most 2", n)
	}
}

func TestLinks(t *testing.T) {
	c, ctx := connect(t, startNode(t)), t.Context()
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
		CreatedAt: link.CreatedAt,
		Version:   link.Version,
		Redirect:  301,
		Alias:     true,
		Title:     "T",
		Tags:      []string{"a"},
		Meta:      client.Meta{Node: "n1", Index: link.Meta.Index},
	}
	if !reflect.DeepEqual(link, want) || link.CreatedAt.IsZero() || link.Meta.Index == 0 {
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
	if _, err := c.Resolve(ctx, "mine"); !client.HasCode(err, "link_not_found") {
		t.Errorf("Resolve = %v, want the code link_not_found", err)
	}
}

func TestListLinks(t *testing.T) {
	c, ctx := connect(t, startNode(t)), t.Context()
	for _, link := range []client.NewLink{
		{Alias: "first", Tags: []string{"t"}, Title: "x y"},
		{Alias: "other-title", Tags: []string{"t"}},
		{Alias: "other-tag", Title: "x y"},
		{Alias: "second", Tags: []string{"t"}, Title: "x y"},
	} {
		link.URL = "https://a.test/"
		must(c.CreateLink(ctx, link))(t)
	}

	query := client.LinkQuery{Limit: 1, Tag: "t", Text: "x y"}
	for _, want := range []string{"first", "second"} {
		page := must(c.ListLinks(ctx, query))(t)
		if len(page.Links) != 1 || page.Links[0].Key != want {
			t.Fatalf("got %+v, want only %s", page, want)
		}
		query.Cursor = page.NextCursor
	}
}

// A write whose answer is lost has one effect, because its retry has the same idempotency key.
func TestWritesSurviveALostAnswer(t *testing.T) {
	server := serverOf(t, startNode(t))
	var requests atomic.Int32
	forgetful := httptest.NewServer(alive(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && requests.Add(1)%2 == 1 {
			server.ServeHTTP(httptest.NewRecorder(), r)
			hangUp(w, r)
			return
		}
		server.ServeHTTP(w, r)
	}))
	defer forgetful.Close()
	c, ctx := newClient(t, forgetful.URL), t.Context()

	link := must(c.CreateLink(ctx, client.NewLink{URL: "https://a.example/", Alias: "mine"}))(t)
	must(c.UpdateLink(ctx, "mine", client.LinkChange{Title: new("T"), IfVersion: &link.Version}))(t)
	check.NoError(t, c.DeleteLink(ctx, "mine"))

	keys := must(c.Take(ctx, "", 2))(t)
	check.Equal(t, must(c.Return(ctx, keys.Receipt, keys.Keys))(t), 2)
}

// Resolve does not count as a visit, and only trusts responses of a node.
func TestResolve(t *testing.T) {
	c, ctx := connect(t, startNode(t)), t.Context()
	must(c.CreateLink(ctx, client.NewLink{Alias: "once", URL: "https://a.example/100%-off", MaxVisits: 1}))(t)
	must(c.CreateLink(ctx, client.NewLink{Alias: "expired", URL: "https://a.example/", TTL: "1ms"}))(t)
	time.Sleep(2 * time.Millisecond)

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
	c, ctx := connect(t, startNode(t)), t.Context()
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
	c, ctx := connect(t, startNode(t)), t.Context()
	must(c.CreateKeyspace(ctx, client.NewKeyspace{Name: "orders", Alphabet: "0123456789", Length: 6, Standalone: true}))(t)
	if spaces := must(c.Keyspaces(ctx))(t); len(spaces) != 2 || spaces[1].Name != "orders" {
		t.Errorf("got %+v, want default and orders", spaces)
	}
	check.Equal(t, must(c.Keyspace(ctx, "orders"))(t).Size, 1_000_000)

	must(c.Take(ctx, "orders", 1))(t)
	page := must(c.KeyRows(ctx, "orders", client.UsedKeys, 1, ""))(t)
	if len(page.Rows) != 1 || page.Rows[0].Length != 6 || page.Rows[0].Count == 0 {
		t.Errorf("got %+v, want one row with keys of six digits", page)
	}
	if space := must(c.UpdateKeyspace(ctx, "orders", client.KeyspaceChanges{Grow: new(true)}))(t); !space.Grows {
		t.Errorf("got %+v, want Grows = true", space)
	}
}

func TestTokens(t *testing.T) {
	c, ctx := connect(t, startNode(t)), t.Context()
	made := must(c.CreateToken(ctx, client.NewToken{Role: "write", Name: "ci", TTL: 90 * time.Minute}))(t)
	if made.Text == "" || made.Role != "write" || made.Name != "ci" || made.ExpiresAt.Sub(made.CreatedAt) != 90*time.Minute {
		t.Errorf("got %+v, want the text of ci, which may write for 90 minutes", made)
	}
	if tokens := must(c.Tokens(ctx))(t); len(tokens) != 1 || tokens[0].ID != made.ID || tokens[0].Text != "" {
		t.Errorf("got %+v, want the token %s without its text", tokens, made.ID)
	}

	check.NoError(t, c.RevokeToken(ctx, made.ID))
	check.Equal(t, len(must(c.Tokens(ctx))(t)), 0)
}

// A second try would create a second token.
func TestCreateTokenIsNotRetried(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		node := on.script(problem(504, "outcome_unknown"))
		_, err := on.client(node.URL).CreateToken(t.Context(), client.NewToken{Role: "read"})
		check.ErrorIs(t, err, client.ErrOutcomeUnknown)
		check.Equal(t, node.requests(), 1)
	})
}

func TestCluster(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		group, ctx := startCluster(t, 3, time.Second), t.Context()
		group.WaitHealthy(t)
		first := group.WaitLeader()
		server := func(t *testing.T) http.Handler { return serverOf(t, group.Node(first)) }
		c, _ := serve(t, false, nodes{{server}}).client(t, client.Config{})

		if status := must(c.ClusterStatus(ctx))(t); status.Leader != first || len(status.Nodes) != 3 {
			t.Errorf("got %+v, want three nodes with the leader %s", status, first)
		}
		check.Equal(t, must(c.SetClock(ctx))(t), 0)

		others := group.Followers(first)
		check.Equal(t, must(c.Transfer(ctx, others[0]))(t), others[0])
		check.NoError(t, c.Remove(ctx, others[1], true))
		check.Equal(t, len(must(c.ClusterStatus(ctx))(t).Nodes), 2)

		group.Stop(others[0])
		time.Sleep(time.Minute)
		if ready, report, err := c.Ready(ctx); ready || err != nil || !strings.Contains(report, "[-]leader") {
			t.Errorf("got %v, %q, %v; want a report without a leader", ready, report, err)
		}
	})
}

// The node sets the clock for a limited number of rows in each request.
func TestSetClockAddsUpItsRequests(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		node := on.script(body(200, `{"changed":5,"next_cursor":"c"}`), body(200, `{"changed":2,"next_cursor":null}`))
		check.Equal(t, must(on.client(node.URL).SetClock(t.Context()))(t), 7)
	})
}

func TestDeadlineOfATryIsSent(t *testing.T) {
	inMemory(t, client.Config{Timeout: 20 * time.Second}, func(t *testing.T, _ *network, c *client.Client) {
		must(c.GetLink(t.Context(), "mine"))(t)
	}, func(w http.ResponseWriter, r *http.Request) {
		if timeout, err := time.ParseDuration(r.Header.Get("X-Kgs-Timeout")); err != nil || timeout > 5*time.Second {
			t.Errorf("the node may take %v (%v), want at most 5s", timeout, err)
		}
		linked(w, r)
	})
}
