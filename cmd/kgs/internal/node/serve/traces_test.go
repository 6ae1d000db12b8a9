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
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// collector is an OpenTelemetry collector that stores spans.
type collector struct {
	t  *testing.T
	mu sync.Mutex
	// The spans of each trace, as node and name, such as "n1 forward".
	traces map[string][]string
	above  map[string]map[string]string // for each trace, the id of each span's parent
}

func (c *collector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	data := &tracepb.TracesData{}
	if err != nil || proto.Unmarshal(body, data) != nil || r.URL.Path != "/v1/traces" || r.Header.Get("Key") != "a b" {
		c.t.Errorf(`%s %v: %v; want r.URL.Path = "/v1/traces", Key = "a b" and no errors`,
			r.URL, r.Header, err)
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
				if c.above[trace] == nil {
					c.above[trace] = map[string]string{}
				}
				c.above[trace][id] = hex.EncodeToString(span.ParentSpanId)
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

// clientSpan is the id of the client's own span.
const clientSpan = "00000000000000ff"

// checkParents checks that each span of a trace is below the client's, or below another one of the trace.
func (c *collector) checkParents(trace string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, above := range c.above[trace] {
		if _, known := c.above[trace][above]; !known && above != clientSpan {
			c.t.Errorf("span %s hangs in the air", id)
		}
	}
}

// postTraced sends a request as a part of a trace, and returns the response without its body.
func postTraced(t *testing.T, url, body, trace, id string) *http.Response {
	t.Helper()
	request, err := http.NewRequest("POST", url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Traceparent", "00-"+trace+"-"+clientSpan+"-01")
	request.Header.Set("X-Request-Id", id)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response
}

// underOneLeader repeats send until the node of api sees no election meanwhile, and returns the leader. A machine
// that stalls can cause one at any time.
func underOneLeader(t *testing.T, api *client.Client, send func()) (leader string) {
	t.Helper()
	check.AwaitTrue(t, "a request without an election", func() bool {
		before, err := api.ClusterStatus(t.Context())
		if leader = before.Leader; err != nil || leader == "" {
			return false
		}
		send()
		after, err := api.ClusterStatus(t.Context())
		return err == nil && after.Leader == leader && after.Term == before.Term
	})
	return leader
}

// TestTraces: a request through a follower is one trace over two nodes, below the client's own span. Both
// nodes log its id.
func TestTraces(t *testing.T) {
	c := &collector{t: t, traces: map[string][]string{}, above: map[string]map[string]string{}}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "key=a%20b")
	nodes := serveThree(t, "--otlp-endpoint", server.URL+"/", "--log-level", "debug")
	sent := 0
	for i := range nodes {
		node, api := "n"+string(rune('1'+i)), clitest.NewClient(t, nodes[i].URL)
		for _, r := range []struct{ path, body, rpc string }{
			{"/v1/links", `{"url":"https://go.dev/"}`, "propose"},
			{"/v1/keys", "", "take"},
		} {
			var trace, id string
			var response *http.Response
			leader := underOneLeader(t, api, func() {
				sent++
				trace, id = fmt.Sprintf("%032x", sent), fmt.Sprintf("request-%d-%s", sent, r.rpc)
				response = postTraced(t, nodes[i].URL+r.path, r.body, trace, id)
			})
			if response.StatusCode != 201 || response.Header.Get("X-Request-Id") != id {
				t.Errorf("got %d %v; want response.StatusCode = 201 and X-Request-Id = %q",
					response.StatusCode, response.Header, id)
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
			c.checkParents(trace)
			check.Until(t, time.Minute, func() (bool, string) {
				got := strings.Count(nodes[0].Log.String()+nodes[1].Log.String()+nodes[2].Log.String(), "request="+id)
				return got == lines, fmt.Sprintf("%d lines of log have %s, want %d", got, id, lines)
			})
		}
	}
	// Without both headers, the request uses the id of the trace.
	response, err := http.Get(nodes[0].URL + "/v1/cluster")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if id := response.Header.Get("X-Request-Id"); len(id) != 32 {
		t.Errorf("X-Request-Id %q, want len(id) = 32", id)
	}
}
