package stream

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/metrics"
)

// A hub forgets a client with its last stream.
func TestClientsAreForgotten(t *testing.T) {
	m, err := metrics.New(prometheus.NewRegistry(), "test")
	if err != nil {
		t.Fatal(err)
	}
	h, client := NewHub(nil, m, nil), limits.Client{Token: "a"}
	for _, step := range []struct{ add, open, clients int }{{1, 1, 1}, {1, 2, 1}, {-1, 1, 1}, {-1, 0, 0}} {
		h.count(client, step.add)
		if h.open != step.open || len(h.of) != step.clients {
			t.Errorf("%d streams of %d clients, want %d of %d", h.open, len(h.of), step.open, step.clients)
		}
	}
}
