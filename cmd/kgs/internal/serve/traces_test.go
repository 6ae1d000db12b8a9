package serve

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/test/check"
)

// collector is an OpenTelemetry collector that stores spans.
type collector struct {
	t  *testing.T
	mu sync.Mutex
	// The spans of each trace, as node and name, such as "n1 forward".
	traces map[string][]string
	spans  map[string]bool   // ids
	above  map[string]string // id to parent id
}

func (c *collector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	data := &tracepb.TracesData{}
	if err != nil || proto.Unmarshal(body, data) != nil || r.URL.Path != "/v1/traces" || r.Header.Get("Key") != "a b" {
		c.t.Errorf("%s %v: %v", r.URL, r.Header, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range data.ResourceSpans {
		node := ""
		for _, a := range resource.Resource.Attributes {
			if a.Key == "service.instance.id" {
				node = a.Value.GetStringValue()
			}
		}
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				trace, id := hex.EncodeToString(span.TraceId), hex.EncodeToString(span.SpanId)
				c.traces[trace] = append(c.traces[trace], node+" "+span.Name)
				if strings.Trim(trace[:30], trace[:1]) == "" { // started by the test itself
					c.spans[id], c.above[id] = true, hex.EncodeToString(span.ParentSpanId)
				}
			}
		}
	}
}

// trace returns the sorted spans of a trace once it has at least this many.
func (c *collector) trace(id string, least int) []string {
	c.t.Helper()
	var spans []string
	check.AwaitTrue(c.t, fmt.Sprintf("%d spans of trace %s", least, id), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		spans = slices.Sorted(slices.Values(c.traces[id]))
		return len(spans) >= least
	})
	return spans
}

// TestTraces: a request through a follower is one trace over two nodes, below the client's own span. Both
// nodes log its id.
func TestTraces(t *testing.T) {
	c := &collector{t: t, traces: map[string][]string{}, spans: map[string]bool{}, above: map[string]string{}}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "key=a%20b")
	nodes := serveThree(t, "--otlp-endpoint", server.URL+"/", "--log-level", "debug")
	status, err := clitest.NewClient(t, nodes[0].URL).ClusterStatus(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	leader := status.Leader
	for i := range nodes {
		node := "n" + string(rune('1'+i))
		for _, r := range []struct{ path, body, rpc string }{
			{"/v1/links", `{"url":"https://go.dev/"}`, "propose"},
			{"/v1/keys", "", "take"},
		} {
			trace := strings.Repeat(string(rune('a'+i)), 30) + map[string]string{"propose": "01", "take": "02"}[r.rpc]
			id := "request-" + r.rpc + "-" + node
			request, err := http.NewRequest("POST", nodes[i].URL+r.path, strings.NewReader(r.body))
			if err != nil {
				t.Fatal(err)
			}
			request.Header.Set("Traceparent", "00-"+trace+"-00000000000000ff-01")
			request.Header.Set("X-Request-Id", id)
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.StatusCode != 201 || response.Header.Get("X-Request-Id") != id {
				t.Errorf("%d %v", response.StatusCode, response.Header)
			}
			want := []string{node + " POST " + r.path}
			lines := 1
			if node != leader {
				want = append(want, node+" forward", leader+" "+r.rpc)
				lines = 2
			}
			if r.rpc == "propose" {
				want = append(want, leader+" commit", leader+" queue")
			}
			slices.Sort(want)
			if got := c.trace(trace, len(want)); !slices.Equal(got, want) {
				t.Errorf("through %s, with %s leading:\n%q, want\n%q", node, leader, got, want)
			}
			if got := strings.Count(nodes[0].Log.String()+nodes[1].Log.String()+nodes[2].Log.String(), "request="+id); got != lines {
				t.Errorf("%d lines of log have %s, want %d", got, id, lines)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, above := range c.above {
		if above != "00000000000000ff" && !c.spans[above] {
			t.Errorf("span %s hangs in the air", id)
		}
	}
	if len(c.above) == 0 {
		t.Error("no span was looked at")
	}
	// Without both headers, the request uses the id of the trace.
	response, err := http.Get(nodes[0].URL + "/v1/cluster")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if id := response.Header.Get("X-Request-Id"); len(id) != 32 {
		t.Errorf("X-Request-Id %q", id)
	}
}
