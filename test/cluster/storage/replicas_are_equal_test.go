package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestP8_EqualStatesAfterFaultsOfAllKinds(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		for _, id := range c.Up() {
			keys.TakeThrough(l, id)
		}
		for _, f := range harness.Faults {
			f.Run(t, c, func() { l.Progress(10) })
			l.Progress(10)
		}
		l.End()
		c.WaitEqual(t)
		ids := c.Up()
		for _, id := range ids {
			c.Kill(id)
		}
		for _, id := range ids {
			c.Restart(id)
		}
		c.WaitLeader()
		c.WaitEqual(t)
	})
}

// A row of one replica is changed behind the machine's back. The node must detect this at the
// next entry and report it.
func TestP8_AReplicaThatDiffersStops(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		registries := map[string]*prometheus.Registry{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			registries[cfg.NodeID] = prometheus.NewRegistry()
			cfg.Registry = registries[cfg.NodeID]
		})
		liar := c.Followers(c.WaitLeader())[0]
		c.Stop(liar)
		state, before := filepath.Join(c.Dir(liar), "state"), filepath.Join(t.TempDir(), "state")
		if err := os.CopyFS(before, os.DirFS(state)); err != nil {
			t.Fatal(err)
		}
		c.RunWith(c.Config(liar))
		harness.MustCreate(t, c.Node(liar), harness.LinkTo("http://example.com/")) // takes the log beyond the forged entry
		c.Stop(liar)
		tamper(t, before)
		if err := errors.Join(os.RemoveAll(state), os.CopyFS(state, os.DirFS(before))); err != nil {
			t.Fatal(err)
		}
		c.RunWith(c.Config(liar)) // with its own registry
		check.Await(t, liar+" stops", func() error {
			harness.Create(t.Context(), c.Node(c.Followers(liar)[0]), harness.LinkTo("http://example.com/"), nil) // may fail: only the log entry matters
			return errIfNil(c.Fatal(liar), "it is still running")
		})
		if err := c.Fatal(liar); !errors.Is(err, fsm.ErrDiverged) {
			t.Errorf("it stopped with %v, want ErrDiverged", err)
		}
		for id, registry := range registries {
			want := map[bool]float64{true: 1, false: 0}[id == liar]
			if got := metric(t, registry, "kgs_diverged"); got != want {
				t.Errorf("%s: kgs_diverged is %v, want %v", id, got, want)
			}
			if metric(t, registry, "kgs_chain_checks_total") == 0 {
				t.Errorf("%s never compared its state", id)
			}
		}
		c.Kill(liar)
		c.WaitEqual(t)
		var digests []string
		for _, id := range c.Up() {
			status, err := c.Node(id).Status(t.Context())
			digests = append(digests, fmt.Sprintf("%x at %d, %v", status.Chain, status.Applied, err))
		}
		if len(slices.Compact(digests)) != 1 {
			t.Errorf("the states of the nodes: %q", digests)
		}
	})
}

// metric returns the value of a metric without labels.
func metric(t *testing.T, registry *prometheus.Registry, name string) float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if m := family.GetMetric(); family.GetName() == name && len(m) == 1 {
			return m[0].GetGauge().GetValue() + m[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}

func tamper(t *testing.T, dir string) {
	t.Helper()
	db, err := store.Open(store.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	at := db.Applied()
	b := db.NewBatch()
	b.Put(store.Links, []byte("forged"), nil)
	b.EndEntry(at.Index+1, at.Term)
	err = b.Commit()
	b.Close()
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

// errIfNil is for polls that wait for an error: it returns nil if there is one.
func errIfNil(err error, why string) error {
	if err == nil {
		return errors.New(why)
	}
	return nil
}
