package metrics

import (
	"context"
	"errors"
	"math"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keyrequests"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/test/support/promtest"
)

func TestRPCFailuresAreCounted(t *testing.T) {
	refused := errors.New("connection refused")
	c := rpc.NewClient(func(context.Context, string) (net.Conn, error) { return nil, refused }, failure.Decode)
	defer c.Close()
	for range 3 {
		c.Call(t.Context(), "n2:1", peers.MethodStatus, nil)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	c.Call(gone, "n2:1", peers.MethodStatus, nil)
	registry := prometheus.NewRegistry()
	registry.MustRegister(peerCollector{c})
	if got := promtest.Sums(t, registry, "kgs_rpc_failures_total"); len(got) != 1 || got["n2:1"] != 3 {
		t.Errorf(`got %v, want len(got) = 1 and got["n2:1"] = 3`, got)
	}
}

func TestUsageOfKeyspaces(t *testing.T) {
	spaces := []keyrequests.KeyspaceStats{
		{
			Name:        "busy",
			Size:        1000,
			Used:        700,
			Issued:      600,
			Left:        250,
			Burned:      80,
			Excluded:    40,
			BlockedKeys: 20,
			Aliases:     10,
			Exhausted:   time.Hour,
		},
		{Name: "idle", Size: 1000, Left: 1000},
		{Name: "empty", Size: 1000, Burned: 1000, Exhausted: time.Nanosecond},
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		for _, stats := range spaces {
			sendUsage(ch, stats)
		}
	}))

	for metric, want := range map[string][3]float64{
		"kgs_keys_size":               {1000, 1000, 1000},
		"kgs_keys_issued":             {600, 0, 0},
		"kgs_keys_left":               {250, 1000, 0},
		"kgs_keys_burned":             {80, 0, 1000},
		"kgs_keys_excluded":           {40, 0, 0},
		"kgs_keys_blocked":            {20, 0, 0},
		"kgs_keys_aliases":            {10, 0, 0},
		"kgs_keys_free_ratio":         {0.25, 1, 0},
		"kgs_keys_exhaustion_seconds": {3600, math.Inf(1), 0},
	} {
		values := promtest.Sums(t, registry, metric)
		got := [3]float64{values["busy"], values["idle"], values["empty"]}
		if len(values) != len(spaces) || got != want {
			t.Errorf("%s = %v, want %v for busy, idle and empty", metric, values, want)
		}
	}
}
