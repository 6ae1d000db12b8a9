package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// change is a request that changes something.
type change struct {
	path, body string
	status     int // expected status
	key        int // status with an Idempotency-Key, if different
	replayed   bool
	// natural means that the node knows a repeated request without an Idempotency-Key, whoever sends it.
	natural bool
	gone    int // status of a repeated request, if different
}

// batchLines makes a batch larger than request.MaxBody. At request.BodyRate, and with the grace period, such a body
// may take longer than slowly.
const batchLines = 600

// changes returns all changes by route. The statuses are those of a stockedNode.
func changes() map[string]change {
	link, shlink := `{"url":"https://a.example/"}`, `{"longUrl":"https://a.example/"}`
	code := `{"keyspace":"vouchers","code":"` + exampleCode + `"`
	webhook := "/v1/webhooks/" + exampleWebhook
	return map[string]change{
		"POST /rest/v3/short-urls/:key/redirect-rules": {
			path:     "/rest/v3/short-urls/abc/redirect-rules",
			body:     `{"redirectRules":[]}`,
			status:   200,
			replayed: true,
		},

		"DELETE /v1/links/:key/visits":           {path: "/v1/links/abc/visits", status: 200, replayed: true},
		"DELETE /v1/visits/unknown":              {path: "/v1/visits/unknown", status: 200, replayed: true},
		"DELETE /rest/v3/short-urls/:key/visits": {path: "/rest/v3/short-urls/abc/visits", status: 200, replayed: true},
		"DELETE /rest/v3/visits/orphan":          {path: "/rest/v3/visits/orphan", status: 200, replayed: true},

		"POST /v1/domains": {
			path:     "/v1/domains",
			body:     `{"name":"new.example"}`,
			gone:     409,
			status:   201,
			replayed: true,
		},
		"PATCH /v1/domains/:name": {
			path:     "/v1/domains/go.example.com",
			body:     `{"root_url":""}`,
			status:   200,
			replayed: true,
		},
		"DELETE /v1/domains/:name":      {path: "/v1/domains/go.example.com", status: 204, replayed: true, gone: 404},
		"POST /v1/domains/:name/forget": {path: "/v1/domains/old.example.com/forget", status: 204, replayed: true, gone: 404},
		"PATCH /rest/v3/domains/redirects": {
			path:   "/rest/v3/domains/redirects",
			body:   `{"domain":"go.example.com","baseUrlRedirect":null}`,
			status: 200,
		},

		"POST /v1/codes/verify": {path: "/v1/codes/verify", body: code + `}`, status: 200},
		"POST /v1/codes/redeem": {
			path:     "/v1/codes/redeem",
			body:     code + `,"reference":"r"}`,
			natural:  true,
			status:   200,
			replayed: true,
		},
		"POST /v1/codes/undo": {
			path:     "/v1/codes/undo",
			body:     code + `,"reference":"r"}`,
			natural:  true,
			status:   200,
			replayed: true,
		},
		"POST /v1/codes/revoke": {
			path:     "/v1/codes/revoke",
			body:     `{"keyspace":"vouchers","take":"` + exampleTake + `"}`,
			natural:  true,
			status:   200,
			replayed: true,
		},

		"PATCH /v1/keyspaces/:name/takes/:id": {
			path:     "/v1/keyspaces/vouchers/takes/" + exampleTake,
			body:     `{"ttl":"1h"}`,
			status:   200,
			replayed: true,
		},

		"POST /v1/cluster/confirm-keyspaces": {path: "/v1/cluster/confirm-keyspaces", status: 200, replayed: true},

		"POST /v1/keys": {path: "/v1/keys", body: `{"count":2}`, status: 201, replayed: true},
		"POST /v1/keys/exclude": {
			path:     "/v1/keys/exclude",
			body:     `{"keys":["k00000"]}`,
			status:   200,
			replayed: true,
		},
		"POST /v1/keys/return": {
			path:     "/v1/keys/return",
			body:     `{"receipt":"` + exampleReceipt + `","keys":["` + exampleKey + `"]}`,
			gone:     409,
			status:   200,
			replayed: true,
		},
		"POST /v1/links": {path: "/v1/links", body: link, status: 201, replayed: true},
		"POST /v1/links/batch": {
			path:     "/v1/links/batch",
			body:     strings.Repeat(`{"url":"https://a.example/`+strings.Repeat("p", 1900)+`"}`+"\n", batchLines),
			status:   200,
			replayed: true,
		},
		"POST /v1/links/batch/update": {
			path:     "/v1/links/batch/update",
			body:     strings.Repeat(`{"key":"abc","url":"https://a.example/`+strings.Repeat("p", 1900)+`"}`+"\n", batchLines),
			status:   200,
			replayed: true,
		},
		"POST /v1/links/bulk/delete": {path: bulkPath, body: `{"tag":"t"}`, status: 200},
		"PATCH /v1/links/:key":       {path: "/v1/links/abc", body: link, status: 200, replayed: true},
		"DELETE /v1/links/:key":      {path: "/v1/links/abc", status: 204, replayed: true, gone: 404},
		"POST /v1/keyspaces": {
			path:     "/v1/keyspaces",
			body:     `{"name":"codes","alphabet":"0123456789","length":8}`,
			gone:     200,
			status:   201,
			replayed: true,
		},
		"PATCH /v1/keyspaces/:name": {
			path:     "/v1/keyspaces/vouchers",
			body:     `{"grow":true}`,
			status:   200,
			replayed: true,
		},
		"POST /v1/links/bulk/update": {
			path:   "/v1/links/bulk/update",
			body:   `{"tag":"t","ttl":"1h"}`,
			status: 200,
		},
		"POST /v1/links/bulk/retarget": {
			path:   "/v1/links/bulk/retarget",
			body:   `{"from":"https://example.org","to":"https://example.net"}`,
			status: 200,
		},
		"PUT /v1/cluster/retention": {
			path:     "/v1/cluster/retention",
			body:     `{"keep_expired":"forever"}`,
			status:   200,
			replayed: true,
		},
		"POST /v1/tags/rename": {path: "/v1/tags/rename", body: `{"tag":"t","to":"u"}`, status: 200},
		"POST /v1/tags/delete": {path: "/v1/tags/delete", body: `{"tag":"t"}`, status: 200},
		"PUT /rest/v3/tags": {
			path:   "/rest/v3/tags",
			body:   `{"oldName":"t","newName":"u"}`,
			gone:   404,
			status: 204,
		},
		"DELETE /rest/v3/tags":    {path: "/rest/v3/tags?tags[]=t", status: 204},
		"POST /v1/cluster/resume": {path: "/v1/cluster/resume", status: 200, replayed: true},
		"POST /v1/cluster/init":   {path: "/v1/cluster/init", status: 409, replayed: true},
		"POST /v1/cluster/nodes": {
			path:   "/v1/cluster/nodes",
			body:   `{"id":"n4","cluster":"h:4"}`,
			status: 200,
		},
		"DELETE /v1/cluster/nodes/:id":       {path: "/v1/cluster/nodes/n4", status: 204},
		"POST /v1/cluster/nodes/:id/readmit": {path: "/v1/cluster/nodes/n4/readmit", status: 204},
		"POST /v1/cluster/transfer":          {path: "/v1/cluster/transfer", body: `{"to":"n2"}`, status: 200},
		"POST /v1/cluster/compact":           {path: "/v1/cluster/compact", body: `{"index":1}`, status: 200},
		"PUT /v1/cluster/clock": {
			path:   "/v1/cluster/clock",
			body:   `{"time":"` + exampleTime + `"}`,
			status: 200,
		},
		"PUT /v1/cluster/snapshot": {
			path:     "/v1/cluster/snapshot",
			body:     exampleBackup,
			status:   200,
			replayed: true,
		},
		"DELETE /v1/cluster/restores/:id": {path: "/v1/cluster/restores/" + exampleRestore, status: 204},
		"POST /v1/tokens":                 {path: "/v1/tokens", body: `{"role":"read"}`, status: 201, key: 400},
		"DELETE /v1/tokens/:id":           {path: "/v1/tokens/" + exampleToken, status: 204, replayed: true, gone: 404},
		"POST /v1/webhooks":               {path: "/v1/webhooks", body: link, status: 201, replayed: true},
		"PATCH /v1/webhooks/:id":          {path: webhook, body: link, status: 200, replayed: true},
		"DELETE /v1/webhooks/:id":         {path: webhook, status: 204, replayed: true, gone: 404},
		"POST /v1/webhooks/:id/test":      {path: webhook + "/test", status: 200},
		"POST /v1/webhooks/:id/rotate": {
			path:     webhook + "/rotate",
			body:     `{"overlap":"1h"}`,
			status:   200,
			replayed: true,
		},
		"DELETE /v1/webhooks/:id/backlog": {path: webhook + "/backlog", status: 200, replayed: true},
		"POST /rest/v3/short-urls":        {path: "/rest/v3/short-urls", body: shlink, status: 200, replayed: true},
		"PATCH /rest/v3/short-urls/:key": {
			path:     "/rest/v3/short-urls/abc",
			body:     shlink,
			status:   200,
			replayed: true,
		},
		"DELETE /rest/v3/short-urls/:key": {path: "/rest/v3/short-urls/abc", status: 204, replayed: true, gone: 404},
	}
}

// A change is made if its body arrives slowly, and is not made if its body is cut off. A client that gets a
// response knows the outcome, and one that gets none can repeat the request.
func TestTheAnswerIsWhatHappened(t *testing.T) {
	t.Parallel()
	table := changes()
	for i, r := range allRoutes(t) {
		onlyReads := r.Method == http.MethodGet || strings.HasPrefix(r.Path, "/v1/imports/") || r.Path == "/v1/links/batch/preview"
		if onlyReads || r.IsPublic() {
			continue
		}
		if r.Path == "/v1/sessions/self" { // needs a session
			continue
		}
		route := r.Method + " " + r.Path
		change, ok := table[route]
		if !ok {
			check.Bubble(t, func(t *testing.T) {
				send(t, newServer(t, newNode(t)), r.Method, r.Path, "").wantProblem(501, "not_supported")
			})
			continue
		}
		if testing.Short() && len(change.body) > request.MaxBody { // slow to decode
			continue
		}
		headers := []string{"", "Idempotency-Key: k\r\n"}
		for _, header := range orShort(headers, headers[i%2:][:1]) {
			t.Run(route+" "+header, func(t *testing.T) {
				check.Bubble(t, func(t *testing.T) { change.try(t, r.Method, header) })
			})
		}
	}
}

// slowly is longer than the timeout of a request.
const slowly = 8 * time.Second

func (c change) try(t *testing.T, method, header string) {
	node := newStockedNode(t)
	c.path, c.body = node.fill(c.path), node.fill(c.body)

	var calls atomic.Int32 // by the latest request
	node.hook = func(ctx context.Context, call string) {
		if ctx.Value(http.ServerContextKey) == nil { // the server's own work
			return
		}
		deadline, bounded := ctx.Deadline()
		if calls.Add(1) == 1 && bounded && time.Until(deadline) < defaultTimeout {
			t.Errorf("%s has %s left, want %s", call, time.Until(deadline), defaultTimeout)
		}
	}
	dial := serveInMemory(t, node.server(t, Config{BaseURL: base}))

	status, key := c.status, header != ""
	if key && c.key != 0 {
		status = c.key
	}
	whole := func(pause time.Duration, want int, replayed bool) {
		t.Helper()
		calls.Store(0)
		conn := dial()
		defer conn.Close()
		var sent sync.WaitGroup
		sent.Go(func() { c.write(conn, method, header, len(c.body), pause) })
		defer sent.Wait()
		response, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
		check.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != want || (response.Header.Get("Idempotent-Replay") != "") != replayed {
			t.Fatalf("%v, %s, replayed %q, want %d, %t: %.300s", err, response.Status, response.Header.Get("Idempotent-Replay"), want, replayed, body)
		}
		if asked := calls.Load() > 0; asked == (want == 400) {
			t.Errorf("the node got %d calls for a request with the status %d", calls.Load(), want)
		}
	}
	for _, part := range []int{0, 1, len(c.body) / 2, len(c.body) - 1} {
		if part < 0 || part >= len(c.body) {
			continue
		}
		conn := dial()
		c.write(conn, method, header, part, slowly/4)
		conn.Close()
		time.Sleep(slowly)
		if c.path == snapshotPath { // a backup is streamed, so the node is called before its body has arrived
			check.Equal(t, len(check.Must(node.Node.Restores(t.Context(), cluster.Local))), 1)
		} else if calls.Load() > 0 {
			t.Fatalf("the node was asked after %d of %d bytes", part, len(c.body))
		}
	}
	whole(slowly, status, false)
	replayed := key && c.replayed || c.natural
	if c.gone != 0 && !replayed {
		status = c.gone
	}
	whole(0, status, replayed)
	conn := dial() // the response is lost
	c.write(conn, method, header, len(c.body), 0)
	synctest.Wait() // expensive work would not start for a client that has left
	conn.Close()
	time.Sleep(slowly)
	whole(slowly, status, replayed)
}

// write sends the header and a number of bytes of the body, spread over a period.
func (c change) write(conn net.Conn, method, header string, bytes int, within time.Duration) {
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: kgs\r\nContent-Length: %d\r\n%s\r\n", method, c.path, len(c.body), header)
	const pieces = 10
	for i := range pieces {
		time.Sleep(within / pieces)
		io.WriteString(conn, c.body[bytes*i/pieces:bytes*(i+1)/pieces])
	}
}

// serveInMemory runs the server until the test ends, inside its synctest bubble.
func serveInMemory(t *testing.T, s *Server) (dial func() net.Conn) {
	t.Helper()
	dial, _ = serveUntilStopped(t, s)
	return dial
}

// serveUntilStopped is serveInMemory with a function that shuts the server down earlier, and waits for that.
func serveUntilStopped(t *testing.T, s *Server) (dial func() net.Conn, stop func()) {
	t.Helper()
	network := memnet.New()
	listener, err := network.Node("n1").Listen("n1:80")
	check.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := s.Serve(ctx, listener); err != nil {
			t.Errorf("Serve = %v, want nil", err)
		}
	})
	stop = func() {
		cancel()
		serving.Wait()
	}
	t.Cleanup(stop)
	return func() net.Conn {
		conn, err := network.Node("client").Dial("n1:80", time.Second)
		check.NoError(t, err)
		return conn
	}, stop
}
