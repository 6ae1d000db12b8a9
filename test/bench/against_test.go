package bench

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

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
	o := options{rounds: 8, seconds: 1, links: 100_000}
	o.read(t)
	commit, ctx := os.Getenv("KGS_BENCH_AGAINST"), interruptible(t)
	ours, theirs := newBench(t, ctx, seconds(o.seconds), o.links), newBench(t, ctx, seconds(o.seconds), o.links)
	theirs.kgs = theirs.cluster("kgs", proc.Layout{Nodes: 3, Binary: proc.BinaryOf(t, commit)})
	builds := [2]*bench{ours, theirs}

	result := newResult(o)
	for _, r := range againstRows {
		if !o.only.MatchString(r.id) {
			continue
		}
		r.rival, r.target = commit, 1-tolerance
		m := newTaken(ours)
		m.samples[r.kgs], m.samples[r.rival] = inTurns(t, builds, r.kgs, o.rounds)
		measured := m.row(r)
		measured.Rival = "kgs " + commit
		result.Rows = append(result.Rows, measured)
		if measured.Ratio < r.target {
			t.Errorf("%s: %s times the rate of %s", r.id, figure(measured.Ratio), commit)
		}
	}
	result.print(os.Stdout)
	result.save(t, "against")
}

// inTurns measures a cell with two builds, in alternating order.
func inTurns(t *testing.T, builds [2]*bench, name string, rounds int) (first, second []sample) {
	c := cells[slices.IndexFunc(cells, func(c cell) bool { return c.name == name })]
	var measures [2]measure
	for i, b := range builds {
		var err error
		if measures[i], err = c.start(b); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	var samples [2][]sample
	for turn := range 2 * rounds {
		i := (turn + turn/2) % 2 // 0 1, 1 0, 0 1, ...
		s, err := alone(builds[i], builds[1-i], measures[i])
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		fmt.Printf("%-22s build %d %s\n", name, i+1, s)
		samples[i] = append(samples[i], s)
	}
	return samples[0], samples[1]
}

// alone measures one cluster while the other one is paused. Idle nodes of older builds use a fifth of a core.
func alone(b, other *bench, measure measure) (sample, error) {
	signal := func(s syscall.Signal) {
		for _, n := range other.kgs().Nodes {
			n.Signal(s)
		}
	}
	signal(syscall.SIGSTOP)
	defer signal(syscall.SIGCONT)
	time.Sleep(time.Second) // its own pause may have caused an election
	for _, n := range b.kgs().Nodes {
		n.WaitReady(time.Minute)
	}
	b.measured = pidsOf(b.kgs())
	settleBelow(0.4, b.measured)
	syscall.Sync()
	return measure()
}
