package httpapi

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// hookedCluster is a cluster whose webhooks all lead to one server in memory. Each path is a receiver.
type hookedCluster struct {
	*harness.Cluster
	t       *testing.T
	s       *Server // of n1
	outside *memnet.Net

	mu       sync.Mutex
	status   map[string]int // by path; without one, the receiver never answers
	received map[string][]string
	most     int    // bytes of a body; 0: any
	wait     string // the Retry-After for a larger body
	token    string // the Authorization that all receivers want
}

func withHookedCluster(t *testing.T, nodes int, test func(t *testing.T, c *hookedCluster)) {
	specificationFor(t)
	check.Bubble(t, func(t *testing.T) {
		c := &hookedCluster{
			Cluster:  startCluster(t, nodes),
			t:        t,
			outside:  memnet.New(),
			status:   map[string]int{},
			received: map[string][]string{},
		}
		listener, err := c.outside.Node("receiver").Listen("receiver:80")
		check.NoError(t, err)
		server := &http.Server{Handler: c}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		for _, id := range c.Up() {
			c.startSender(id)
		}
		test(t, c)
	})
}

func (c *hookedCluster) startSender(id string) {
	s := serverWith(c.t, Config{Service: c.Node(id), WebhookDial: func(context.Context, string, string) (net.Conn, error) {
		return c.outside.Node(id).Dial("receiver:80", time.Second)
	}})
	go s.webhooks.Run(c.t.Context())
	if id == "n1" {
		c.s = s
	}
}

// startOfSequence matches a sequence number in the id of a request. Its group is the count since the webhook's creation.
var startOfSequence = regexp.MustCompile(`_\d{12}0*(\d+)`)

func (c *hookedCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	c.mu.Lock()
	status := c.status[r.URL.Path]
	switch {
	case c.most > 0 && len(body) > c.most:
		status = http.StatusRequestEntityTooLarge
		w.Header().Set("Retry-After", c.wait)
	case r.Header.Get("Authorization") != c.token:
		status = http.StatusUnauthorized
	default:
		c.received[r.URL.Path] = append(c.received[r.URL.Path], startOfSequence.ReplaceAllString(r.Header.Get("Webhook-Id"), "_$1")+" "+string(body))
	}
	c.mu.Unlock()
	if status == 0 {
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(status)
}

func (c *hookedCluster) answer(path string, status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status[path] = status
}

// wantRequests waits for requests whose id and body contain these texts, in this order. Exact repeats count once.
func (c *hookedCluster) wantRequests(path string, texts ...string) {
	c.t.Helper()
	check.Await(c.t, "requests to "+path, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if got := slices.Compact(slices.Clone(c.received[path])); !slices.EqualFunc(got, texts, strings.Contains) {
			return fmt.Errorf("got\n%s\nwant %q", strings.Join(got, "\n"), texts)
		}
		return nil
	})
}

func (c *hookedCluster) call(method, path, body string, headers ...string) (w client.Webhook) {
	c.t.Helper()
	e := send(c.t, c.s, method, "/v1/webhooks"+path, body, append(headers, "X-Kgs-Timeout: 30s")...)
	e.wantSuccess().decode(&w)
	return w
}

func (c *hookedCluster) wantState(id, state string, backlog uint64) (w client.Webhook) {
	c.t.Helper()
	for range 120 {
		if w = c.call("GET", "/"+id, ""); w.State == state && w.Backlog == backlog && w.Secret == "" {
			return w
		}
		time.Sleep(time.Second / 2)
	}
	c.t.Fatalf("%+v, want %s with a backlog of %d", w, state, backlog)
	return w
}

func (c *hookedCluster) link(aliases ...string) {
	c.t.Helper()
	for _, alias := range aliases {
		send(c.t, c.s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"`+alias+`"}`, "X-Kgs-Timeout: 30s").wantStatus(201)
	}
}

func TestWebhooksSurviveLeadersAndRestarts(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 3, func(t *testing.T, c *hookedCluster) {
		slow, fast := c.call("POST", "", `{"url":"http://receiver/slow"}`), c.call("POST", "", `{"url":"http://receiver/fast"}`)
		c.call("POST", "", `{"url":"http://receiver/visits","events":["visits.counted"],"visits_interval":"10s"}`)
		c.answer("/fast", 204)
		c.answer("/visits", 200)
		c.link("one", "two")
		c.wantState(fast.ID, "active", 0)
		c.wantRequests("/slow", "/one")
		harness.MustVisit(t, c.Node("n1"), harness.VisitsOf("one", 2), harness.BotVisitsOf("one", 1))

		leader := c.WaitLeader()
		c.Kill(leader) // with a request in flight
		c.WaitLeaderOther(leader)
		c.Restart(leader)
		c.startSender(leader)
		c.link("three")
		check.Equal(t, c.wantState(slow.ID, "failing", 3).LastError, "no answer within 15s")

		all := c.Up()
		for _, id := range all {
			c.Kill(id)
		}
		c.answer("/slow", 200)
		for _, id := range all {
			c.Restart(id)
			c.startSender(id)
		}
		c.link("four")
		c.wantState(slow.ID, "active", 0)
		c.wantRequests("/slow", "/one", "/two", "/three", "/four")
		c.wantRequests("/fast", "/one", "/two", "/three", "/four")
		c.wantRequests("/visits", `"links":[{"key":"one","short_url":"http://node1.test:8080/one","visits":3,"bots":1}]`)
		c.WaitEqual(t)
	})
}

func TestLifeOfAWebhook(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		const settings = `{"url":"http://receiver/","batch_size":3,"paused":true,"domain":"*"}`
		made := c.call("POST", "", settings, "Idempotency-Key: k")
		id, path := made.ID, "/"+made.ID
		if again := c.call("POST", "", settings, "Idempotency-Key: k"); again.ID != id || again.Secret != made.Secret {
			t.Errorf("got %+v, then %+v, want the same id and secret", made, again)
		}
		if rotated := c.call("POST", path+"/rotate", ""); len(rotated.Secret) != 50 ||
			rotated.Secret == made.Secret ||
			rotated.OldSecretUntil.IsZero() {
			t.Errorf("got %+v, want a new secret of 50 characters and an end of the old one", rotated)
		}
		c.link("one", "two")
		c.answer("/", 500)
		check.Contains(t, send(t, c.s, "POST", "/v1/webhooks"+path+"/test", "").Body.String(), `"delivered":false,"status":500`)
		c.call("PATCH", path, `{"paused":false}`)
		c.wantState(id, "failing", 2)
		c.link("three") // does not join the batch that is being retried
		c.answer("/", 410)
		c.wantState(id, "paused", 3)
		check.Contains(t, send(t, c.s, "GET", "/metrics", "").Body.String(), `kgs_webhook_backlog_events{webhook="`+id+`"} 3`)
		c.call("DELETE", path+"/backlog", "")
		send(t, c.s, "DELETE", "/v1/links/one", "").wantStatus(204)
		c.answer("/", 200)
		c.call("PATCH", path, `{"paused":false,"batch_size":1}`)
		c.wantRequests("/", `"events":[{"type":"webhook.test"`, id+`_1_2 {"type":"webhook.batch"`, `"dropped":3`, id+`_5 {"type":"link.deleted"`)

		send(t, c.s, "DELETE", "/v1/webhooks"+path, "").wantStatus(204)
		send(t, c.s, "GET", "/v1/webhooks"+path, "").wantProblem(404, "webhook_not_found")
		send(t, c.s, "DELETE", "/v1/webhooks/%ff", "").wantProblem(404, "webhook_not_found")
		check.AwaitTrue(t, "the sweep", func() bool {
			hooks, _ := c.Node("n1").Machine().Webhooks()
			return len(hooks) == 0
		})
	})
}

func TestWebhookWithASmallReceiver(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		id := c.call("POST", "", `{"url":"http://receiver/","batch_size":100,"paused":true}`).ID
		limit := func(bytes int) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.most = bytes
		}
		c.answer("/", 200)
		c.link("one", "two", "three", "four")
		send(t, c.s, "POST", "/v1/links", `{"alias":"large","url":"https://a.example/`+strings.Repeat("x", 1000)+`"}`).wantStatus(201)
		c.link("six")
		limit(1) // refuses even the notices
		c.call("PATCH", "/"+id, `{"paused":false}`)
		time.Sleep(20 * time.Second)
		c.wantState(id, "failing", 6)
		limit(1000)
		if w := c.wantState(id, "active", 0); w.Dropped != 1 ||
			!regexp.MustCompile(`413 Request Entity Too Large to event \d+005 alone`).MatchString(w.LastError) {
			t.Errorf("got %+v, want event 5 dropped after a 413", w)
		}
		c.wantRequests("/", "/one", "/two", "/three", "/four", `"dropped":1,"from"`, "/six")
		c.wantRequests("/", "_1 ", "_2 ", "_3 ", "_4 ", `"link":{"key":"large"`, "_6 ")

		id = c.call("POST", "", `{"url":"http://receiver/halves","batch_size":100,"paused":true}`).ID
		c.answer("/halves", 200)
		c.link("aaa", "bbb", "ccc", "ddd", "eee")
		c.call("PATCH", "/"+id, `{"paused":false}`)
		c.wantRequests("/halves", "_1_2 ", "_3_4 ", "_5 ")
		if w := c.wantState(id, "active", 0); w.Dropped != 0 || w.LastError != "" {
			t.Errorf("got %+v, want nothing dropped and no error", w)
		}
	})
}

// With Retry-After, a 413 is temporary.
func TestWebhookWithAReceiverThatIsSmallForAWhile(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		c.most, c.wait = 1000, "10"
		c.answer("/", 200)
		id := c.call("POST", "", `{"url":"http://receiver/","batch_size":100,"paused":true}`).ID
		c.link("one")
		send(t, c.s, "POST", "/v1/links", `{"alias":"large","url":"https://a.example/`+strings.Repeat("x", 1000)+`"}`).wantStatus(201)
		c.call("PATCH", "/"+id, `{"paused":false}`)
		c.wantState(id, "failing", 2) // the smaller batch waits too
		time.Sleep(25 * time.Second)
		c.wantState(id, "failing", 1)
		c.mu.Lock()
		c.most = 0
		c.mu.Unlock()
		c.wantState(id, "active", 0)
		c.wantRequests("/", "/one", "xxx")
	})
}

func TestWebhookHeaders(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		c.token = "Bearer hidden"
		c.answer("/", 200)
		path := "/" + c.call("POST", "", `{"url":"http://receiver/old","headers":{"authorization":"Bearer wrong"}}`).ID
		c.link("one")
		c.wantState(path[1:], "failing", 1)
		for _, url := range []string{"http://other/", "https://receiver/old", "http://receiver:81/old"} {
			send(t, c.s, "PATCH", "/v1/webhooks"+path, `{"url":"`+url+`"}`).wantProblem(400, "invalid_request", "give authorization again")
		}
		c.call("PATCH", path, `{"url":"http://receiver/"}`)
		for _, e := range []string{
			send(t, c.s, "PATCH", "/v1/webhooks"+path, `{"headers":{"Authorization":" Bearer hidden"}}`).Body.String(),
			send(t, c.s, "GET", "/v1/webhooks", "").Body.String(),
		} {
			if !strings.Contains(e, `"header_names":["Authorization"]`) || strings.Contains(e, "hidden") {
				t.Errorf("got %s, want the name of the header without its value", e)
			}
		}
		c.wantRequests("/", "/one")
		if w := c.call("PATCH", path, `{"url":"http://other/","headers":{}}`); w.HeaderNames != nil {
			t.Errorf("got %+v, want no headers", w)
		}
	})
}

func TestInvalidWebhooks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for url, detail := range map[string]string{
			"ftp://a.example/": "want http", "https://u:p@a.example/": "user names", "https://a.example/%zz": "escape",
			"http://10.0.0.1/": "--webhook-allow", "http://localhost/": "--webhook-allow", "http://[::ffff:10.0.0.1]/": "--webhook-allow",
		} {
			send(t, s, "POST", "/v1/webhooks", `{"url":"`+url+`"}`).wantProblem(400, "invalid_url", detail)
		}
		for member, detail := range map[string]string{
			`"events":[]`: "at least one", `"events":["webhook.gap"]`: "link.created", `"batch_size":1001`: "1 to 1000", `"batch_size":-1`: "above 0",
			`"visits_interval":"9s"`: "10s to 24h", `"secret":"whsec_AAAA"`: "24 to 64", `"secret":""`: "whsec_", `"name":"\n"`: "control",
			`"headers":{"A: b":"c"}`: "without spaces", `"headers":{"A":"b\nC: d"}`: "one line", `"headers":{"A":""}`: "a value for A", `"headers":["A"]`: "names and values",
			`"headers":{"webhook-id":"a"}`: "reserved", `"headers":{"a":"b","A":"c"}`: "twice", `"headers":{"A":"` + strings.Repeat("x", 4096) + `"}`: "4096 bytes",
		} {
			send(t, s, "POST", "/v1/webhooks", `{"url":"https://a.example/",`+member+`}`).wantProblem(400, "invalid_request", detail)
		}
		send(t, s, "PATCH", "/v1/webhooks/w", `{}`).wantProblem(400, "invalid_request", "nothing to change")
		send(t, s, "POST", "/v1/webhooks/w/rotate", `{"overlap":"-1s"}`).wantProblem(400, "invalid_request", "0s to 720h")
		wantUnasked(t, node)
		send(t, s, "PATCH", "/v1/webhooks/w", `{"domain":"unknown.example"}`).wantProblem(404, "domain_not_found")
	})
}
