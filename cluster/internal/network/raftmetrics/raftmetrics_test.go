package raftmetrics

import (
	"fmt"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics/compat"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/test/support/promtest"
)

func TestRegister(t *testing.T) {
	registry := prometheus.NewRegistry()
	if err := Register(registry); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { metrics.NewGlobal(&metrics.Config{}, &metrics.BlackholeSink{}) })
	peer := func(id string) []metrics.Label { return []metrics.Label{{Name: "peer_id", Value: id}} }

	metrics.IncrCounter([]string{"raft", "apply"}, 1)
	metrics.IncrCounter([]string{"raft", "apply"}, 1)
	metrics.SetGauge([]string{"raft", "thread", "fsm", "saturation"}, 0.25)
	metrics.AddSample([]string{"raft", "thread", "main", "saturation"}, 0.5) // upstream reports this gauge as a sample
	metrics.AddSample([]string{"raft", "leader", "lastContact"}, 250)
	metrics.MeasureSince([]string{"raft", "commitTime"}, time.Now().Add(-time.Hour))
	metrics.IncrCounterWithLabels([]string{"raft", "replication", "appendEntries", "logs"}, 64, peer("n2"))
	metrics.AddSample([]string{"raft", "unheard", "of"}, 1)

	for name, want := range map[string]float64{
		"raft_apply_total": 2, "raft_thread_fsm_saturation_ratio": 0.25, "raft_thread_main_saturation_ratio": 0.5,
		"raft_leader_last_contact_seconds": 0.25, "raft_unheard_of": 0,
	} {
		if got := promtest.Sums(t, registry, name)[""]; got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
	if got := promtest.Sums(t, registry, "raft_commit_time_seconds")[""]; got < 3600 || got > 7200 {
		t.Errorf("got %v seconds for one hour, want 3600 to 7200", got)
	}
	logs := "raft_replication_append_entries_logs_total"
	if got := promtest.Sums(t, registry, logs); len(got) != 1 || got["n2"] != 64 {
		t.Errorf(`got %v, want len(got) = 1 and got["n2"] = 64`, got)
	}
	for i := range 3 * maxPeers {
		metrics.IncrCounterWithLabels([]string{"raft", "replication", "appendEntries", "logs"}, 1, peer(fmt.Sprint("m", i)))
	}
	if got := promtest.Sums(t, registry, logs); len(got) != maxPeers+1 || got[otherPeers] != 2*maxPeers+1 {
		t.Errorf("%d peers, %v others; want %v and %v",
			len(got), got[otherPeers], maxPeers+1, 2*maxPeers+1)
	}
}

func BenchmarkSink(b *testing.B) {
	s := newSink()
	key := []string{"raft", "rpc", "appendEntries", "storeLogs"}
	b.ReportAllocs()
	for b.Loop() {
		s.AddSample(key, 0.001)
	}
}
