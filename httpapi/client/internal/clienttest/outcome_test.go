package clienttest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// inMemory runs a test in virtual time. The client has one address for each handler.
func inMemory(t *testing.T, config client.Config, test func(*testing.T, *network, *client.Client), handlers ...http.HandlerFunc) {
	t.Helper()
	check.Bubble(t, func(t *testing.T) {
		var behind nodes
		for _, h := range handlers {
			behind = append(behind, []func(*testing.T) http.Handler{func(*testing.T) http.Handler { return h }})
		}
		n := serve(t, false, behind)
		c, _ := n.client(t, config)
		test(t, n, c)
	})
}

// The only node stores a link and crashes.
func TestNodeDiesAfterStoring(t *testing.T) {
	var die func()
	inMemory(t, client.Config{}, func(t *testing.T, n *network, c *client.Client) {
		die = func() { n.Down("0:80/0") }
		must(c.GetLink(t.Context(), "x"))(t) // opens a connection
		if err := create(c); !errors.Is(err, client.ErrOutcomeUnknown) {
			t.Errorf("got %v, want ErrOutcomeUnknown", err)
		}
	}, func(w http.ResponseWriter, r *http.Request) {
		body(200, `{"key":"x"}`)(w, r)
		if r.Method == http.MethodPost {
			die()
		}
	})
}

// A node's own refusal says nothing about an earlier attempt. A refusal by the log under the same key does.
func TestRefusedAfterALostAnswer(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		logged := func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Kgs-Index", "7")
			problem(409, "alias_taken")(w, r)
		}
		for _, refusal := range []http.HandlerFunc{problem(401, "unauthorized"), logged} {
			one, two := on.script(hangUp), on.script(refusal)
			err := create(on.client(one.URL, two.URL))
			if errors.Is(err, client.ErrOutcomeUnknown) == client.HasCode(err, "alias_taken") {
				t.Errorf("got %v, want either ErrOutcomeUnknown or the code alias_taken", err)
			}
		}
	})
}

// Nodes refuse an idempotency key that comes again with another body.
func TestRepeatedTakeHasTheSameBody(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		checked := func(next http.HandlerFunc) http.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request) {
				if r.ContentLength != int64(len(`{"count":1}`)) {
					t.Errorf("a take with an idempotency key has a body of %d bytes, want %v",
						r.ContentLength, int64(len(`{"count":1}`)))
				}
				next(w, r)
			}
		}
		c := on.client(on.script(keyed, hangUp, checked(problem(401, "unauthorized")), checked(keyed)).URL)
		must(c.Take(t.Context(), "", 1))(t) // shows that the keys are ordinary
		_, err := c.Take(t.Context(), "", 1)
		must(c.Take(t.Context(), "", 1, client.WithIdempotencyKey(client.IdempotencyKey(err))))(t)
	})
}

// The leader removes itself while another member hangs, which takes six seconds. Its process then ends, so no
// second attempt could find out what has happened.
func TestSlowRemoval(t *testing.T) {
	const takes = 6 * time.Second
	onStage(t, func(t *testing.T, on *stage) {
		leader := on.script(func(w http.ResponseWriter, r *http.Request) {
			held, _ := time.ParseDuration(r.Header.Get("X-Kgs-Timeout"))
			time.Sleep(min(held, takes))
			if held < takes {
				problem(504, "outcome_unknown")(w, r)
			} else {
				w.WriteHeader(http.StatusNoContent)
			}
		}, hangUp)
		if err := on.clientWithin(client.DefaultTimeout, leader.URL).Remove(t.Context(), "n1", false); err != nil {
			t.Error(err)
		}
	})
}

func TestErrorSaysThatTheContextEnded(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, n *network, c *client.Client) {
		n.Down("0:80/0")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(250*time.Millisecond, cancel)
		if _, err := c.GetLink(ctx, "x"); !errors.Is(err, context.Canceled) || !errors.Is(err, client.ErrUnreachable) {
			t.Errorf("got %v, want context.Canceled and ErrUnreachable", err)
		}
		ctx, cancel = context.WithTimeout(t.Context(), 250*time.Millisecond)
		defer cancel()
		for range 2 { // the second time after its end
			if _, err := c.GetLink(ctx, "x"); !errors.Is(err, context.DeadlineExceeded) ||
				strings.Contains(err.Error(), "nil") {
				t.Errorf(`got %v, want context.DeadlineExceeded without "nil"`, err)
			}
		}
	}, linked)
}

// slowly sends the text in pieces, one per second.
func slowly(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		for piece := range strings.SplitAfterSeq(text, ",") {
			io.WriteString(w, piece)
			w.(http.Flusher).Flush()
			time.Sleep(time.Second)
		}
	}
}

// A response may take until the caller's timeout, and no other node is tried meanwhile.
func TestSlowLine(t *testing.T) {
	keys := `{"keys":["k"` + strings.Repeat(`,"k"`, 49) + `]}`
	inMemory(t, client.Config{Timeout: time.Minute}, func(t *testing.T, _ *network, c *client.Client) {
		if got := must(c.Take(t.Context(), "", 50))(t); len(got.Keys) != 50 {
			t.Errorf("%d keys, want 50", len(got.Keys))
		}
	}, slowly(keys), func(http.ResponseWriter, *http.Request) { t.Error("the other node is asked") })
}

// A backup may take any time, whatever the timeout of the caller's http.Client.
func TestSlowBackup(t *testing.T) {
	config := client.Config{HTTPClient: &http.Client{Timeout: time.Second}}
	inMemory(t, config, func(t *testing.T, _ *network, c *client.Client) {
		var file strings.Builder
		if err := c.Backup(t.Context(), &file); err != nil || file.String() != longBackup {
			t.Errorf("got %d bytes, %v; want the whole backup of %d bytes",
				file.Len(), err, len(longBackup))
		}
	}, alive(slowly(longBackup)))
}

// A node that hangs in the middle of a backup must not block it forever.
func TestBackupStalls(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		began := time.Now()
		err := c.Backup(t.Context(), io.Discard)
		if err == nil || errors.Is(err, context.Canceled) || time.Since(began) > time.Minute {
			t.Errorf("%v after %v; want at most %v and an error other than context.Canceled",
				err, time.Since(began), time.Minute)
		}
	}, alive(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "some bytes")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
}

// A node may respond to requests but be unable to start a backup, for example if its disk hangs.
func TestBackupDoesNotBegin(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.Backup(ctx, io.Discard); err != nil {
			t.Error(err)
		}
	}, alive(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }), slowly(backupOf("rows")))
}

// alive answers /livez and passes other requests to h.
func alive(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" {
			h(w, r)
		}
	}
}

// A restore may take long, but not at a node that hangs.
func TestRestoreByTheNextNode(t *testing.T) {
	var frozen atomic.Bool
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if done := must(c.Restore(t.Context(), strings.NewReader("x"), 1, 0))(t); done.Index != 3 {
			t.Errorf("got %+v, want Index = 3", done)
		}
		if !frozen.Load() {
			t.Error("the first node was not asked")
		}
	}, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.Method == http.MethodPut || frozen.Load() {
			frozen.Store(true)
			<-r.Context().Done()
		}
	}, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.Method == http.MethodPut {
			time.Sleep(10 * time.Minute)
		}
		body(200, `{"index":3}`)(w, r)
	})
}

// A node that shuts down accepts no new connections but completes running requests.
func TestTransfersAtAStoppingNode(t *testing.T) {
	var begun atomic.Bool
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if done := must(c.Restore(t.Context(), strings.NewReader("x"), 1, 0))(t); done.Index != 3 {
			t.Errorf("got %+v, want Index = 3", done)
		}
		begun.Store(false)
		var file strings.Builder
		if err := c.Backup(t.Context(), &file); err != nil || file.String() != longBackup {
			t.Errorf("got %d bytes, %v; want the whole backup of %d bytes",
				file.Len(), err, len(longBackup))
		}
	}, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/livez" && begun.Load():
			hangUp(w, r)
		case r.Method == http.MethodPut && !begun.Swap(true):
			time.Sleep(25 * time.Second)
			body(200, `{"index":3}`)(w, r)
		case r.Method == http.MethodGet && r.URL.Path != "/livez" && !begun.Swap(true):
			slowly(longBackup)(w, r)
		}
	})
}

// A client above its rate limit retries when it is allowed to, if there is enough time.
func TestRateLimit(t *testing.T) {
	for wait, ok := range map[string]bool{"7": true, "3600": false} {
		var requests atomic.Int32
		inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
			began := time.Now()
			_, err := c.GetLink(t.Context(), "x")
			took := time.Since(began)
			var e *client.Error
			if ok && (err != nil || took.Truncate(time.Second) != 7*time.Second || requests.Load() != 2) {
				t.Errorf("got %v after %v and %d requests, want no error after 7s and 2",
					err, took, requests.Load())
			}
			if !ok && (!errors.As(err, &e) || e.RetryAfter != time.Hour || took != 0) {
				t.Errorf("got %v after %v, want an error at once that says to retry in an hour",
					err, took)
			}
		}, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) == 1 {
				w.Header().Set("Retry-After", wait)
				problem(429, "too_many_requests")(w, r)
				return
			}
			linked(w, r)
		})
	}
}
