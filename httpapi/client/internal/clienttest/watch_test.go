package clienttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// events sends a stream of events, each given as "id event data", and ends it.
func events(list ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for _, e := range list {
			part := strings.SplitN(e, " ", 3)
			fmt.Fprintf(w, ": a proxy's\n\nid: %s\nevent: %s\ndata: %s\n\n", part[0], part[1], part[2])
		}
	}
}

const goneEvent = `0 gone {"status":410,"code":"watch_gone","detail":"list"}`

var errEnough = errors.New("enough")

// watched runs a Watch until the event with the id last, or its error.
func (on *stage) watched(after, last string, addrs ...string) (ids []string, err error) {
	c := on.client(addrs...)
	ctx, cancel := context.WithTimeout(on.t.Context(), 30*time.Second)
	defer cancel()
	err = c.Watch(ctx, after, func(e client.Event) error {
		if ids = append(ids, e.ID); e.ID == last {
			return errEnough
		}
		return nil
	})
	return ids, err
}

func (s *script) afters() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.seen {
		all = append(all, r.URL.Query().Get("after"))
	}
	return all
}

func TestWatchEvents(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		node := on.script(events(
			`7 index {"index":7,"age_ms":1500}`,
			`8-0 created {"key":"abc","url":"https://a.example/","tags":["x"]}`,
			`8 later {"some":"thing"}`,
			`8 changed {"key":"abc","url":"https://b.example/"}`,
			`9 deleted {"key":"abc","index":9}`))
		c := on.client(node.URL)
		var got []client.Event
		err := c.Watch(t.Context(), "", func(e client.Event) error {
			if got = append(got, e); e.Kind == client.LinkDeleted {
				return errEnough
			}
			return nil
		})
		if err != errEnough || len(got) != 4 {
			t.Fatalf("got %v, %v; want len(got) = 4 and errEnough", got, err)
		}
		if e := got[0]; e.Kind != client.LogIndex || e.Index != 7 || e.Age != 1500*time.Millisecond {
			t.Errorf("got %+v; want Kind = %q, Index = 7 and Age = %v",
				e, client.LogIndex, 1500*time.Millisecond)
		}
		if e := got[1]; e.ID != "8-0" ||
			e.Kind != client.LinkCreated ||
			e.Key != "abc" ||
			e.Link.URL != "https://a.example/" {
			t.Errorf(`got %+v; want ID = "8-0", Kind = %q, Key = "abc" and Link.URL = "https://a.example/"`,
				e, client.LinkCreated)
		}
		if e := got[3]; e.ID != "9" || e.Key != "abc" || e.Link != nil || e.Index != 9 {
			t.Errorf(`got %+v; want ID = "9", Key = "abc", no Link and Index = 9`, e)
		}
	})
}

// If a stream ends, a node does not respond or a node is busy, the next one is asked for the changes after
// the last event.
func TestWatchGoesOnElsewhere(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		first := on.script(events(`5 index {"index":5}`, `6 deleted {"key":"a"}`), problem(503, "busy"))
		second := on.script(events(`6 index {"index":6}`, `7-0 deleted {"key":"b"}`), events(`7-1 deleted {"key":"c"}`))
		ids, err := on.watched("", "7-1", first.URL, refusing, second.URL)
		if err != errEnough {
			t.Errorf("got %v, want errEnough", err)
		}
		check.DeepEqual(t, ids, []string{"5", "6", "6", "7-0", "7-1"})
		check.DeepEqual(t, first.afters(), []string{"", "7-0"})
		check.DeepEqual(t, second.afters(), []string{"6", "7-0"})
	})
}

// Clients only have to list the links again if no node has the next changes.
func TestWatchGone(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		first := on.script(events(`5 index {"index":5}`, goneEvent), problem(410, "watch_gone"))
		second := on.script(problem(410, "watch_gone"))
		third := on.script(events(`6 deleted {"key":"a"}`, goneEvent), problem(410, "watch_gone"))
		ids, err := on.watched("4", "", first.URL, second.URL, third.URL)
		if !client.HasCode(err, "watch_gone") {
			t.Errorf("got %v, want the code watch_gone", err)
		}
		check.DeepEqual(t, ids, []string{"5", "6"})
		check.DeepEqual(t, first.afters(), []string{"4", "6"})
		check.DeepEqual(t, second.afters(), []string{"5", "6"})
		check.DeepEqual(t, third.afters(), []string{"5"}) // not asked in the second round, because it has already said so
	})
}

// A node that is restarting may have changes that another one no longer has.
func TestWatchWaitsForTheLastNode(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		first := on.script(problem(410, "watch_gone"))
		second := on.script(problem(503, "stopped"), hangUp, events(`6 deleted {"key":"a"}`))
		if ids, err := on.watched("5", "6", first.URL, second.URL); err != errEnough {
			t.Errorf("%q, %v; want errEnough", ids, err)
		}
	})
}

// Nodes that lacked the changes are asked again after another node had them.
func TestWatchForgetsWhoHadNothing(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		first := on.script(problem(410, "watch_gone"), problem(503, "busy"))
		second := on.script(events(`6 deleted {"key":"a"}`), events(`7 deleted {"key":"b"}`))
		if ids, err := on.watched("5", "7", first.URL, second.URL); err != errEnough {
			t.Errorf("%q, %v; want errEnough", ids, err)
		}
	})
}

func TestWatchRefused(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		for code, status := range map[string]int{"unauthorized": 401, "invalid_request": 400, "not_found": 404} {
			node, other := on.script(problem(status, code)), on.script(events())
			if _, err := on.watched("", "", node.URL, other.URL); !client.HasCode(err, code) || other.requests() != 0 {
				t.Errorf("got %v and %d requests to the other node, want the code %s and none",
					err, other.requests(), code)
			}
		}
		if _, err := on.watched("", "", refusing); !errors.Is(err, client.ErrUnreachable) {
			t.Errorf("got %v, want ErrUnreachable", err)
		}
	})
}

// A node without a leader has enough time to say so.
func TestWatchWithoutALeader(t *testing.T) {
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		if err := c.Watch(t.Context(), "7", nil); !client.HasCode(err, "no_leader") {
			t.Errorf("Watch = %v, want the code no_leader", err)
		}
	}, func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(must(time.ParseDuration(r.Header.Get("X-Kgs-Timeout")))(t))
		noLeader(w, r)
	})
}

// A node that is cut off is replaced by another one, unless all are cut off.
func TestWatchLeavesAStaleNode(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		const stale, fresh = `5 index {"index":5,"age_ms":60000}`, `5 index {"index":5,"age_ms":0}`
		cut, well := on.script(events(fresh, stale, `9 deleted {"key":"no"}`)), on.script(events(fresh, `6 deleted {"key":"a"}`))
		ids, err := on.watched("", "6", cut.URL, well.URL)
		if err != errEnough {
			t.Errorf("got %v, want errEnough", err)
		}
		check.DeepEqual(t, ids, []string{"5", "5", "5", "6"})
		both := on.script(events(stale, stale, `6 deleted {"key":"a"}`))
		if ids, err = on.watched("", "6", cut.URL, both.URL); err != errEnough {
			t.Errorf("got %v, want errEnough", err)
		}
		check.DeepEqual(t, ids, []string{"5", "5", "5", "5", "6"})
	})
}

func TestWatchEndsWithItsContext(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		held := make(chan struct{})
		node := on.script(func(w http.ResponseWriter, r *http.Request) {
			events(`5 index {"index":5}`)(w, r)
			w.(http.Flusher).Flush()
			close(held)
			<-r.Context().Done()
		})
		c := on.clientWithin(time.Nanosecond, node.URL) // does not apply to a watch
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-held
			cancel()
		}()
		if err := c.Watch(ctx, "", func(client.Event) error { return nil }); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
	})
}

// byFunc responds without a network, for virtual time.
type byFunc func(*http.Request) io.Reader

func (f byFunc) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: io.NopCloser(f(r)), Request: r}, nil
}

// lasting is a stream that ends after some time.
type lasting time.Duration

func (d lasting) Read([]byte) (int, error) {
	time.Sleep(time.Duration(d))
	return 0, io.EOF
}

// If a proxy ends each stream after the first event, Watch waits before it tries again. After a long stream,
// it continues at once.
func TestWatchDoesNotHurry(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		const short, most = 100, 2 * time.Second
		streams, ended := 0, time.Now()
		node := byFunc(func(*http.Request) io.Reader {
			waited := time.Since(ended)
			switch streams++; {
			case waited > most:
				t.Errorf("stream %d: after %v, want at most %v", streams, waited, most)
			case streams > 7 && streams <= short && waited < most/2:
				t.Errorf("stream %d: already after %v", streams, waited)
			case streams == short+1 && waited > 100*time.Millisecond:
				t.Errorf("after a stream that lasted: %v", waited)
				fallthrough
			case streams > short:
				cancel()
			}
			event := strings.NewReader("id: 5\nevent: index\ndata: {\"index\":5}\n\n")
			if ended = time.Now(); streams < short {
				return event
			}
			ended = ended.Add(10 * time.Second)
			return io.MultiReader(event, lasting(10*time.Second))
		})
		c, err := client.New(client.Config{Addrs: []string{"http://n1"}, HTTPClient: &http.Client{Transport: node}})
		if err != nil {
			t.Fatal(err)
		}
		check.ErrorIs(t, c.Watch(ctx, "", func(client.Event) error { return nil }), context.Canceled)
		if streams != short+1 {
			t.Errorf("%d streams, want %v", streams, short+1)
		}
	})
}

// Progress is no deletion, and a change that failed gets no checkpoint.
func TestWatchLinks(t *testing.T) {
	server := httptest.NewServer(events(`1 index {"index":1}`, `2 created {"key":"a"}`, `3 changed {"key":"a"}`, `4 deleted {"key":"a"}`))
	defer server.Close()
	var calls []string
	c := newClient(t, server.URL)
	h := client.LinkHandler{
		Put: func(l client.Link) error {
			calls = append(calls, "put "+l.Key)
			return nil
		},
		Delete: func(key string) error {
			calls = append(calls, "delete "+key)
			return errEnough
		},
		Checkpoint: func(id string) error {
			calls = append(calls, id)
			return nil
		},
	}
	for want, h := range map[string]client.LinkHandler{"1,put a,2,put a,3,delete a": h, "delete a": {Delete: h.Delete}} {
		calls = nil
		if err := c.WatchLinks(t.Context(), "", h); err != errEnough || strings.Join(calls, ",") != want {
			t.Errorf(`%q, %v; want strings.Join(calls, ",") = %q and errEnough`, calls, err, want)
		}
	}
}
