package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	failoverAt = 4 * time.Second
	loadTime   = 10 * time.Second
	forever    = 24 * time.Hour
)

// fakeCluster is the transport to three nodes in virtual time. n2 takes over from n1 at
// failoverAt. They are honest until a test makes them lie.
type fakeCluster struct {
	t       *testing.T
	started time.Time
	addrs   []string
	options options
	spaces  map[string]client.Keyspace

	// reach may delay a request or fail it, or send it to another node.
	reach func(r *request) error
	// lie may replace the answer to a request, which still takes effect.
	lie func(r *request, honest any) any

	mu     sync.Mutex
	issued map[string]int // by key space
	links  map[string]client.NewLink
}

type request struct {
	ctx   context.Context
	node  string
	route string // such as "POST /v1/keys"
}

// redirect is the answer for a link. A client.Error is sent as a problem, and anything else as JSON.
type redirect string

var (
	notFound = client.Error{Status: 404, Code: client.CodeLinkNotFound}
	noLeader = client.Error{Status: 503, Code: client.CodeNoLeader}
)

func withCluster(t *testing.T, test func(t *testing.T, c *fakeCluster)) {
	check.Bubble(t, func(t *testing.T) {
		test(t, &fakeCluster{
			t:       t,
			started: time.Now(),
			addrs:   []string{"http://n1", "http://n2", "http://n3"},
			options: options{duration: loadTime, rate: 50, keyspace: defaultKeyspace},
			spaces:  map[string]client.Keyspace{defaultKeyspace: {Name: defaultKeyspace, Left: 1e9}},
			reach:   func(*request) error { return nil },
			lie:     func(_ *request, honest any) any { return honest },
			issued:  map[string]int{},
			links:   map[string]client.NewLink{},
		})
	})
}

func (c *fakeCluster) isPast(d time.Duration) bool { return time.Since(c.started) >= d }

// hold delays a request that arrives between two times until the second one.
func (c *fakeCluster) hold(r *request, from, to time.Duration) error {
	if c.isPast(from) && !c.isPast(to) {
		cancelable.Sleep(r.ctx, to-time.Since(c.started))
	}
	return r.ctx.Err()
}

// refuse refuses a connection between two times.
func (c *fakeCluster) refuse(from, to time.Duration) error {
	if c.isPast(from) && !c.isPast(to) {
		return syscall.ECONNREFUSED
	}
	return nil
}

func (c *fakeCluster) RoundTrip(sent *http.Request) (*http.Response, error) {
	r := &request{sent.Context(), sent.URL.Host, sent.Method + " " + sent.URL.Path}
	if err := cmp.Or(c.reach(r), r.ctx.Err()); err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	w := httptest.NewRecorder()
	w.Header().Set("X-Kgs-Node", r.node)
	switch answer := c.lie(r, c.answer(r.route, sent)).(type) {
	case redirect:
		w.Header().Set("Location", string(answer))
		w.WriteHeader(http.StatusFound)
	case client.Error:
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(answer.Status)
		json.NewEncoder(w).Encode(answer)
	default:
		json.NewEncoder(w).Encode(answer)
	}
	return w.Result(), nil
}

func (c *fakeCluster) answer(route string, sent *http.Request) any {
	switch route {
	case "GET /livez", "GET /readyz":
		return "ok"
	case "GET /v1/cluster":
		if c.isPast(failoverAt) {
			return statusOf("n2", 3)
		}
		return statusOf("n1", 2)
	case "POST /v1/keys":
		return client.Keys{Keys: []string{c.issue(bodyOf[client.Keys](sent).Keyspace)}}
	case "POST /v1/links":
		link := bodyOf[client.NewLink](sent)
		key := c.issue(link.Keyspace)
		c.links[key] = link
		return client.Link{Key: key, URL: link.URL}
	case "POST /v1/links/bulk/delete":
		return c.delete(bodyOf[client.LinkFilter](sent))
	}

	if name, ok := strings.CutPrefix(route, "GET /v1/keyspaces/"); ok {
		return c.spaces[name]
	}
	if link, ok := c.links[strings.TrimPrefix(route, "HEAD /")]; ok {
		return redirect(link.URL)
	}
	return notFound
}

// issue returns k1, k2 and so on. In one key space, the odd ones are taken, and the even ones get links.
func (c *fakeCluster) issue(keyspace string) string {
	c.issued[keyspace]++
	return fmt.Sprint("k", c.issued[keyspace])
}

func (c *fakeCluster) delete(filter client.LinkFilter) (result client.BulkResult) {
	for key, link := range c.links {
		if slices.Contains(link.Tags, filter.Tag) && strings.Contains(link.URL, filter.Text) {
			delete(c.links, key)
			result.Count++
		}
	}
	return result
}

func bodyOf[T any](r *http.Request) (body T) {
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		panic(err)
	}
	return body
}

func statusOf(leader string, term uint64, down ...string) client.ClusterStatus {
	status := client.ClusterStatus{ClusterID: "c1", Leader: leader, Term: term}
	for _, id := range []string{"n1", "n2", "n3"} {
		node := client.Node{ID: id, HTTP: "http://" + id}
		if !slices.Contains(down, id) {
			node.Healthy = true
			node.AppliedIndex = 10
		}
		status.Nodes = append(status.Nodes, node)
	}
	return status
}

// outcome is what a drill has printed and returned.
type outcome struct {
	report
	table    string
	progress string
	err      error
}

func (c *fakeCluster) drill() outcome { return c.drillUntil(c.t.Context()) }

func (c *fakeCluster) drillUntil(ctx context.Context) (got outcome) {
	config := client.Config{Addrs: c.addrs, HTTPClient: &http.Client{Transport: c}, Timeout: client.DefaultTimeout}
	var stdout, stderr, table clitest.Buffer
	s := &remote.Session{Client: check.Must(client.New(config)), Out: cli.Output{W: &stdout, JSON: true}, Stderr: &stderr}

	got.err = run(ctx, s, config, c.options)
	got.progress = stderr.String()
	if stdout.String() == "" {
		return got
	}

	check.NoError(c.t, json.Unmarshal([]byte(stdout.String()), &got.report))
	check.Equal(c.t, got.Passed, got.err == nil)
	check.NoError(c.t, cli.Output{W: &table}.Print(nil, got.show))
	got.table = table.String()
	return got
}

// codes returns the codes of all failures, separated by spaces.
func (o outcome) codes() string {
	var codes []string
	for _, f := range o.Failures {
		codes = append(codes, f.Code)
	}
	return strings.Join(codes, " ")
}
