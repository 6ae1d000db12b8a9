package cluster

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/metrics"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
	"github.com/kgs-cluster/kgs/test/support/promtest"
)

// TestMetricsOfTwoOpens: a process may open its node again, with one registry.
func TestMetricsOfTwoOpens(t *testing.T) {
	registry := prometheus.NewRegistry()
	cfg := Config{
		NodeID:         "n1",
		DataDir:        t.TempDir(),
		ClusterAddr:    "n1:1",
		InitialCluster: map[string]string{"n1": "n1:1"},
		AutoInit:       true,
		Registry:       registry,
	}
	for range 2 {
		cfg.Network = memnet.New().Node("n1")
		n, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if got := promtest.Sums(t, registry, "kgs_voters"); len(got) != 1 {
			t.Errorf("got %v, want exactly 1", got)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if got := promtest.Sums(t, registry, "kgs_voters"); len(got) != 0 {
			t.Errorf("a closed node has metrics: got %v, want none", got)
		}
	}
}

// TestKeyCountersOutliveLeadership: what a process counts does not go down.
func TestKeyCountersOutliveLeadership(t *testing.T) {
	n := alone(t)
	if _, err := n.TakeKeys(t.Context(), TakeRequest{Count: 5}); err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	metrics.Register(registry, n.metricSources())
	before := promtest.Sums(t, registry, "kgs_keys_handed_out_total")["default"]
	if before < 6 || promtest.Sums(t, registry, "kgs_buffer_leases_total")["default"] < 1 {
		t.Errorf("%v keys counted", before)
	}
	setTransferInProgress(n.raft, true) // so that the barrier fails
	defer setTransferInProgress(n.raft, false)
	n.leadership.Restart(n.raft.CurrentTerm())
	check.AwaitTrue(t, "the node has stopped serving", func() bool { return !n.leadership.Serves() })
	if after := promtest.Sums(t, registry, "kgs_keys_handed_out_total")["default"]; after != before {
		t.Errorf("from %v to %v", before, after)
	}
	if got := promtest.Sums(t, registry, "kgs_keys_exhaustion_seconds"); len(got) != 1 {
		t.Errorf("a node that does not lead has the forecasts %v, want that of default", got)
	}
}

// TestEntriesAreMeasured: each log entry counts, with its commands.
func TestEntriesAreMeasured(t *testing.T) {
	n := alone(t)
	registry := prometheus.NewRegistry()
	metrics.Register(registry, n.metricSources())
	before := promtest.Sums(t, registry, "kgs_entry_commands")[""]
	if before < 1 || promtest.Sums(t, registry, "kgs_entry_duration_seconds")[""] == 0 {
		t.Fatalf("%v commands", before)
	}
	if err := n.issuer.Generate(t.Context(), issuer.Demand{Keyspace: "default", Count: 1}); err != nil {
		t.Fatal(err)
	}
	if after := promtest.Sums(t, registry, "kgs_entry_commands")[""]; after < before+1 {
		t.Errorf("from %v to %v", before, after)
	}
}

func TestTheLogIsMeasured(t *testing.T) {
	n := alone(t)
	registry := prometheus.NewRegistry()
	metrics.Register(registry, n.metricSources())
	written := float64(n.raft.LastIndex())
	entries, bytes := promtest.Sums(t, registry, "kgs_log_entries")[""], promtest.Sums(t, registry, "kgs_log_disk_bytes")[""]
	if entries < written || bytes < 32*written {
		t.Errorf("%v entries of %v bytes, after %v were written", entries, bytes, written)
	}
}
