package metrics

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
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
		t.Errorf("%v", got)
	}
}
