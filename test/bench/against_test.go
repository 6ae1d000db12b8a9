package bench

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/test/proc"
)

// againstRows compare a cell of this tree with the same cell of another commit.
var againstRows = []row{
	{id: "keys-leader", what: "one key per request, at the leader", kgs: "kgs/keys/64", by: rate, unit: "requests/s"},
	{id: "keys-follower", what: "one key per request, through a follower", kgs: "kgs/keys/follower/64", by: rate, unit: "requests/s"},
	{id: "keys-1000", what: "keys in batches of 1,000", kgs: "kgs/keys/1000", by: items, unit: "keys/s"},
	{id: "keys-idempotent", what: "keys with an Idempotency-Key", kgs: "kgs/keys/idempotent", by: rate, unit: "requests/s"},
	{id: "redirect", what: "redirects, Zipf", kgs: "kgs/redirect/64", by: rate, unit: "requests/s"},
	{id: "redirect-limited", what: "redirects with a visit limit", kgs: "kgs/redirect/limited", by: rate, unit: "requests/s"},
	{id: "create-1", what: "link creation, one client", kgs: "kgs/create/1", by: rate, unit: "links/s"},
	{id: "create-64", what: "link creation, 64 clients", kgs: "kgs/create/64", by: rate, unit: "links/s"},
	{id: "create-256", what: "link creation, 256 clients", kgs: "kgs/create/256", by: rate, unit: "links/s"},
	{id: "batch", what: "links in batches of 1,000", kgs: "kgs/batch", by: items, unit: "links/s"},
}

// TestAgainst implements make bench-against. A ratio to a rival also changes with the machine. This test
// shows what the code has changed, because both builds run on the same machine within seconds.
func TestAgainst(t *testing.T) {
	setting(t, "KGS_BENCH_AGAINST")
	o := options{rounds: 6, seconds: 2, links: 100_000}
	o.read(t)
	chosen := slices.DeleteFunc(slices.Clone(againstRows), func(r row) bool { return !o.only.MatchString(r.id) })
	if len(chosen) == 0 {
		t.Fatalf("ONLY=%s: no such row", o.only)
	}
	commit, ctx := os.Getenv("KGS_BENCH_AGAINST"), interruptible(t)
	if out, err := exec.Command("git", "rev-parse", "--verify", commit+"^{commit}").CombinedOutput(); err != nil {
		t.Fatalf("COMMIT=%s: %v: %s", commit, err, out) // BinaryOf would only skip the test
	}
	binaries := map[string]string{thisTree: proc.Binary(t), commit: proc.BinaryOf(t, commit)}
	result := newResult(o)
	for _, r := range chosen {
		c := cells[slices.IndexFunc(cells, func(c cell) bool { return c.name == r.kgs })]
		m, builds := newTaken(nil), []string{thisTree, commit}
		for range o.rounds {
			for _, build := range builds {
				s := o.onNewCluster(t, ctx, binaries[build], c)
				fmt.Printf("%-22s %-10s %s\n", c.name, build, s)
				m.samples[build] = append(m.samples[build], s)
			}
			slices.Reverse(builds)
		}
		r.kgs, r.rival, r.target = thisTree, commit, 1-tolerance
		row := m.row(r)
		row.Kgs, row.Rival = c.what, "kgs "+commit
		if result.Rows = append(result.Rows, row); row.Ratio < r.target {
			t.Errorf("%s: %s times the rate of %s", r.id, figure(row.Ratio), commit)
		}
	}
	result.print(os.Stdout)
	result.save(t, "against")
}

const thisTree = "this tree"

// onNewCluster measures a cell on a cluster that runs only meanwhile. So both builds start from the same
// state, and neither takes CPU time from the other.
func (o options) onNewCluster(t *testing.T, ctx context.Context, binary string, c cell) (s sample) {
	t.Run("cluster", func(t *testing.T) {
		b := newBench(t, ctx, seconds(o.seconds), o.links)
		b.kgs = b.cluster("kgs", proc.Layout{Nodes: 3, Binary: binary})
		measure, err := c.start(b)
		if err != nil {
			t.Fatal(err)
		}
		b.measured = pidsOf(b.kgs())
		syscall.Sync()
		if s, err = measure(); err != nil {
			t.Fatal(err)
		}
	})
	if s == nil {
		t.FailNow()
	}
	return s
}
