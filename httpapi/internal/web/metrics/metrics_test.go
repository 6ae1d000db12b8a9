package metrics

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestObserve(t *testing.T) {
	m, err := New(prometheus.NewRegistry(), "test")
	if err != nil {
		t.Fatal(err)
	}
	route := m.ForRoute("GET", "/:key")
	for _, status := range []int{200, 299, 500, 501, 599, 600, 99, -100} {
		route.Observe(status, time.Second)
	}
	w := httptest.NewRecorder()
	m.page.ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for _, line := range []string{
		`kgs_http_requests_total{class="2xx",method="GET",route="/:key"} 2`,
		`kgs_http_requests_total{class="5xx",method="GET",route="/:key"} 2`,
		`kgs_http_requests_total{class="501",method="GET",route="/:key"} 1`,
		`kgs_http_request_duration_seconds_sum{class="0xx",method="GET",route="/:key"} 3`,
		`kgs_http_rate_limited_total{limit="codes"} 0`, // alerts need it before the first refusal
	} {
		if !strings.Contains(w.Body.String(), line+"\n") {
			t.Errorf("no line %s in\n%s", line, w.Body)
		}
	}
	if n := testing.AllocsPerRun(100, func() { route.Observe(200, time.Second) }); n > 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

func TestARegistryServesOneServer(t *testing.T) {
	registry := prometheus.NewRegistry()
	for _, first := range []bool{true, false} {
		if _, err := New(registry, "test"); (err == nil) != first {
			t.Errorf("New = %v, want an error: %t", err, !first)
		}
	}
}
