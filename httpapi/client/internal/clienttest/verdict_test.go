package clienttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// inTurn responds with one handler after the other, and repeats the last one.
func inTurn(handlers ...http.HandlerFunc) http.HandlerFunc {
	var asked atomic.Int32
	return func(w http.ResponseWriter, r *http.Request) {
		handlers[min(int(asked.Add(1)), len(handlers))-1](w, r)
	}
}

// The rule of the package comment, for every status of an error.
func TestFailedOrUnknown(t *testing.T) {
	for _, status := range []int{302, 400, 404, 413, 429, 500, 501, 502, 503, 504, 507, 520, 524} {
		for _, byNode := range []bool{false, true} {
			answer, want := body(status, "<html>"), status >= 500
			if byNode {
				answer, want = problem(status, "c"), want && status != 501 && status != 503 && status != 507
			}
			inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
				err := create(c)
				if err == nil ||
					errors.Is(err, client.ErrOutcomeUnknown) != want ||
					(client.IdempotencyKey(err) != "") != want {
					t.Errorf("status %d, by a node: %v: %v", status, byNode, err)
				}
				if _, err := c.GetLink(t.Context(), "x"); err == nil || errors.Is(err, client.ErrOutcomeUnknown) {
					t.Errorf("a read with status %d: got %v, want an error other than ErrOutcomeUnknown",
						status, err)
				}
			}, answer)
		}
	}
}

func TestUnreadableSuccessIsUnknown(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		_, err := c.CreateLink(t.Context(), client.NewLink{}, client.WithIdempotencyKey("K"))
		if !errors.Is(err, client.ErrOutcomeUnknown) || client.IdempotencyKey(err) != "K" {
			t.Errorf(`got %v, want client.IdempotencyKey(err) = "K" and ErrOutcomeUnknown`, err)
		}
		if _, err := c.GetLink(t.Context(), "x"); err == nil || errors.Is(err, client.ErrOutcomeUnknown) {
			t.Errorf("got %v, want an error other than ErrOutcomeUnknown", err)
		}
	}, body(200, `{"key":`))
}

// Every method gets past a proxy without a node, and later calls do not ask it again.
func TestProxyWithoutANodeIsLeft(t *testing.T) {
	for _, status := range []int{404, 521} {
		check.Bubble(t, func(t *testing.T) {
			var asked atomic.Int32
			proxy := func(*testing.T) http.Handler {
				return alive(func(w http.ResponseWriter, r *http.Request) {
					asked.Add(1)
					body(status, "no backend")(w, r)
				})
			}
			network := serve(t, false, nodes{{proxy}, {healthy}})
			for name := range methods {
				c, _ := network.client(t, client.Config{})
				once := status >= 500 && slices.Contains([]string{"Transfer", "CreateToken", "TestWebhook"}, name)
				if err := try(t.Context(), name, c); err != nil && !(once && errors.Is(err, client.ErrOutcomeUnknown)) {
					t.Errorf("%s after status %d: %v", name, status, err)
				}
				before := asked.Load()
				must(c.GetLink(t.Context(), "mine"))(t)
				if asked.Load() != before && !strings.HasPrefix(name, "Watch") {
					t.Errorf("%s stays with status %d", name, status)
				}
			}
		})
	}
}

// Proxies that all refuse a request get it once each. If a node responds, its reason counts.
func TestRefusalsOfProxies(t *testing.T) {
	var asked atomic.Int32
	forbids := func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		body(403, "<html>")(w, r)
	}
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if e, ok := errors.AsType[*client.Error](create(c)); !ok || e.Status != 403 || asked.Load() != 2 {
			t.Errorf("got %v after %d requests, want status 403 after 2", e, asked.Load())
		}
	}, forbids, forbids)
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if err := create(c); !client.HasCode(err, client.CodeNoLeader) || errors.Is(err, client.ErrOutcomeUnknown) {
			t.Errorf("got %v, want the code no_leader and a known outcome", err)
		}
	}, forbids, noLeader)
}

// lines is the response to a batch. A number stands for a problem with this status, a word for a link.
func lines(results ...any) http.HandlerFunc {
	codes := map[int]string{401: "unauthorized", 409: "alias_taken", 422: "idempotency_mismatch", 500: "internal", 503: "no_leader", 504: "outcome_unknown"}
	var text strings.Builder
	for i, r := range results {
		if status, ok := r.(int); ok {
			fmt.Fprintf(&text, `{"status":%d,"code":%q,"line":%d}`+"\n", status, codes[status], i+1)
		} else {
			fmt.Fprintf(&text, `{"key":%q}`+"\n", r)
		}
	}
	return body(200, text.String())
}

func TestBatchIsRepeatedUntilItIsSettled(t *testing.T) {
	type answers = []http.HandlerFunc
	unanswered := func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}
	for name, tt := range map[string]struct {
		answers answers
		want    string
	}{
		"settled at once":         {answers{lines("a", 409), hangUp}, "a alias_taken"},
		"unknown, then created":   {answers{lines("a", 504), lines(503, "b")}, "a b"},
		"internal error":          {answers{lines(500, 503), lines("a", "b")}, "a b"},
		"stays unknown":           {answers{lines("a", 500)}, "a unknown, unknown"},
		"unknown, then no node":   {answers{lines("a", 504), noLeader}, "a unknown, unknown"},
		"unknown, then no leader": {answers{lines("a", 504), lines(503, 503)}, "a unknown, unknown"},
		"lost, then no leader":    {answers{hangUp, lines(409, 503)}, "alias_taken unknown, unknown"},
		"never tried":             {answers{lines("a", 503)}, "a no_leader"},
		"half a response":         {answers{lines("a")}, ", unknown"},
		"refused, then created":   {answers{lines(409, 503), lines("a", "b")}, "a b"},
		"refused, then unknown":   {answers{lines(409, 503), lines(504, "b")}, "unknown b, unknown"},

		"lost, then a node refuses":    {answers{hangUp, lines(409, 401)}, "alias_taken unknown, unknown"},
		"silent, then a node refuses":  {answers{unanswered, lines("a", 401)}, "a unknown, unknown"},
		"unknown, then a node refuses": {answers{lines(401, 504), lines(401, 503), lines(401, 401)}, "unauthorized unknown, unknown"},
		"a node refuses twice":         {answers{lines(401, 504), lines(401, "b")}, "unauthorized b"},

		"repeat of whole receipts":    {answers{lines("a", 422), lines("a", "b")}, "a b"},
		"key of another batch":        {answers{lines(422, 422)}, "idempotency_mismatch idempotency_mismatch"},
		"whole receipts are lost":     {answers{lines("a", 422), hangUp}, "a unknown, unknown"},
		"whole receipts are too long": {answers{lines("a", 422), problem(413, "c")}, "a idempotency_mismatch, c: T: D"},
		"created with whole receipts": {append(slices.Repeat(answers{lines(503, 422)}, 16), lines("a", "b")), "a b"},
	} {
		keys, next := make(chan string, 100), inTurn(tt.answers...)
		node := func(w http.ResponseWriter, r *http.Request) {
			keys <- r.Header.Get("Idempotency-Key")
			next(w, r)
		}
		inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
			results, err := c.CreateLinks(t.Context(), slices.Repeat([]client.NewLink{{Key: "k", Receipt: strings.Repeat("r", 300)}}, 2))
			var words []string
			for _, r := range results {
				switch {
				case r.Err == nil:
					words = append(words, r.Link.Key)
				case errors.Is(r.Err, client.ErrOutcomeUnknown):
					words = append(words, "unknown")
				default:
					words = append(words, r.Err.Code)
				}
			}
			got, key := strings.Join(words, " "), <-keys
			if errors.Is(err, client.ErrOutcomeUnknown) && client.IdempotencyKey(err) == key {
				got += ", unknown"
			} else if err != nil {
				got += ", " + err.Error()
			}
			if got != tt.want {
				t.Errorf("%s: got %q, want %q", name, got, tt.want)
			}
			for len(keys) > 0 {
				if other := <-keys; other != key {
					t.Errorf("%s: keys %q and %q", name, key, other)
				}
			}
		}, node, node)
	}
}

// returning accepts bodies of up to limit bytes. A request with the key "last" gets the response refuse.
func returning(limit int64, refuse http.HandlerFunc) http.HandlerFunc {
	return alive(func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Keys []string }
		switch json.NewDecoder(r.Body).Decode(&request); {
		case r.ContentLength > limit:
			body(413, "<html>")(w, r)
		case slices.Contains(request.Keys, "last"):
			refuse(w, r)
		default:
			fmt.Fprintf(w, `{"returned":%d}`, len(request.Keys))
		}
	})
}

func TestReturnCountsWhatWentBack(t *testing.T) {
	keys := append(slices.Repeat([]string{strings.Repeat("k", 1020)}, 1030), "last") // 1,024 fit into 1 MiB
	partly := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(409)
		io.WriteString(w, `{"code":"not_returnable","returned":3}`)
	}
	for name, tt := range map[string]struct {
		node    http.HandlerFunc
		want    int
		unknown bool
	}{
		"refused as a whole":    {returning(16<<20, problem(409, "not_returnable")), 0, false},
		"a part, by the node":   {returning(16<<20, partly), 3, false},
		"split for a proxy":     {returning(1<<20, partly), 1024 + 3, false},
		"second part not known": {returning(1<<20, problem(504, "outcome_unknown")), 1024, true},
	} {
		inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
			n, err := c.Return(t.Context(), "AQ", keys, client.WithIdempotencyKey("K"))
			if n != tt.want ||
				client.HasCode(err, client.CodeNotReturnable) == tt.unknown ||
				(client.IdempotencyKey(err) == "K") != tt.unknown {
				t.Errorf("%s: %d returned: %v", name, n, err)
			}
		}, tt.node)
	}
}

// named is a node that responds to a watch with stream, and to other requests with a link whose key is name.
func named(name string, stream http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1/watch":
			stream(w, r)
		case r.Method == http.MethodDelete && name == "a":
			noLeader(w, r)
		case r.URL.Path == "/v1/links/slow":
			time.Sleep(time.Second)
			fallthrough
		default:
			body(200, fmt.Sprintf(`{"key":%q}`, name))(w, r)
		}
	}
}

func wantNode(t *testing.T, c *client.Client, name string) {
	t.Helper()
	if got := must(c.GetLink(t.Context(), "x"))(t).Key; got != name {
		t.Errorf("the client is at node %s, want %s", got, name)
	}
}

// A watch moves the other calls away from a node that is cut off, and in no other case.
func TestWatchAndOtherCalls(t *testing.T) {
	const fresh, stale = `5 index {"index":5}`, `5 index {"index":5,"age_ms":60000}`
	for want, first := range map[string]http.HandlerFunc{"a": events(fresh), "b": events(fresh, stale)} {
		inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
			err := c.WatchLinks(t.Context(), "", client.LinkHandler{Delete: func(string) error {
				wantNode(t, c, want)
				return errEnough
			}})
			wantNode(t, c, want)
			if err != errEnough {
				t.Errorf("got %v, want errEnough", err)
			}
		}, named("a", first), named("b", events(`6 deleted {"key":"x"}`)))
	}
}

// A slow read must not take the client back to a node that lacks a later change.
func TestLateReadDoesNotMoveTheClientBack(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		read := make(chan error)
		go func() { read <- second(c.GetLink(t.Context(), "slow")) }()
		synctest.Wait()
		if err := errors.Join(c.DeleteLink(t.Context(), "x"), <-read); err != nil {
			t.Fatal(err)
		}
		wantNode(t, c, "b")
	}, named("a", nil), named("b", nil))
}

func TestErrorsHidePasswords(t *testing.T) {
	for _, addr := range []string{"ftp://u:secret@h", "http://u:secret/x@h", "u:secret@h:1"} {
		if _, err := client.New(client.Config{Addrs: []string{addr}}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf(`%s: got %v, want an error without "secret"`, addr, err)
		}
	}
	check.Bubble(t, func(t *testing.T) {
		c := must(client.New(client.Config{Addrs: []string{"http://u:secret@h"}, HTTPClient: &http.Client{Transport: inProcess{noLeader}}}))(t)
		for _, err := range []error{create(c), c.Watch(t.Context(), "", nil)} {
			if !strings.Contains(err.Error(), "http://u:xxxxx@h") || strings.Contains(err.Error(), "secret") {
				t.Errorf(`got %v, want an error with "http://u:xxxxx@h" and without "secret"`, err)
			}
		}
	})
}

// A proxy's page for signing in or for maintenance may have the status 200.
func TestWebPageIsNoSuccess(t *testing.T) {
	page := alive(body(200, "<html>Sign in</html>"))
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if err := c.RevokeToken(t.Context(), "x"); !errors.Is(err, client.ErrOutcomeUnknown) {
			t.Errorf("RevokeToken: got %v, want ErrOutcomeUnknown", err)
		}
		if ready, _, err := c.Ready(t.Context()); ready || !errors.Is(err, client.ErrUnreachable) {
			t.Errorf("ready: got %t, %v; want false and ErrUnreachable", ready, err)
		}
	}, page)
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) { wantNode(t, c, "b") }, page, named("b", nil))
}

func TestUnreadableBulkStepIsUndercounted(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if result, err := c.DeleteLinks(t.Context(), client.Bulk{}); !result.Undercounted {
			t.Errorf("got %+v, %v; want Undercounted = true", result, err)
		}
	}, alive(body(200, `{"count":`)))
}

func TestHasCodeOfAnyNode(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		err := create(c)
		if !client.HasCode(err, client.CodeBusy) ||
			!client.HasCode(err, client.CodeNoLeader) ||
			client.HasCode(err, client.CodeStopped) {
			t.Errorf("got %v, want the codes %s and %s, but not %s",
				err, client.CodeBusy, client.CodeNoLeader, client.CodeStopped)
		}
	}, problem(503, "busy"), noLeader)
}
