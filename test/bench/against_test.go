package bench

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// tolerance is the largest loss that counts as noise: a fifth.
const tolerance = 0.20

// againstRows compare a cell of this tree with the same cell of another commit.
var againstRows = []row{
	{id: "keys-leader", what: "one key per request, at the leader", kgs: "kgs/keys/64", by: rate, unit: "requests/s"},
	{
		id:   "keys-follower",
		what: "one key per request, through a follower",
		kgs:  "kgs/keys/follower/64",
		by:   rate,
		unit: "requests/s",
	},
	{id: "keys-1000", what: "keys in batches of 1,000", kgs: "kgs/keys/1000", by: items, unit: "keys/s"},
	{id: "keys-1000-follower", what: "the same through a follower", kgs: "kgs/keys/follower/1000", by: items, unit: "keys/s"},
	{id: "keys-long", what: "keys of 13 characters in batches of 1,000", kgs: "kgs/keys/long", by: items, unit: "keys/s"},
	{id: "keys-pool", what: "keys through the Go client's Pool", kgs: "kgs/keys/pool", by: items, unit: "keys/s"},
	{
		id:   "keys-idempotent",
		what: "keys with an Idempotency-Key",
		kgs:  "kgs/keys/idempotent",
		by:   rate,
		unit: "requests/s",
	},
	{id: "redirect", what: "redirects, Zipf", kgs: "kgs/redirect/64", by: rate, unit: "requests/s"},
	{id: "redirect-uniform", what: "redirects, uniform", kgs: "kgs/redirect/uniform", by: rate, unit: "requests/s"},
	{id: "visits", what: "redirects, Zipf", kgs: "kgs/redirect/64", by: perCPU, unit: "visits per CPU second"},
	{id: "visits-uniform", what: "redirects, uniform", kgs: "kgs/redirect/uniform", by: perCPU, unit: "visits per CPU second"},
	{id: "visits-prefix", what: "the same for keys with a prefix", kgs: "kgs/redirect/prefix", by: perCPU, unit: "visits per CPU second"},
	{
		id:   "redirect-limited",
		what: "redirects with a visit limit",
		kgs:  "kgs/redirect/limited",
		by:   rate,
		unit: "requests/s",
	},
	{id: "create-1", what: "link creation, one client", kgs: "kgs/create/1", by: rate, unit: "links/s"},
	{id: "create-64", what: "link creation, 64 clients", kgs: "kgs/create/64", by: rate, unit: "links/s"},
	{id: "create-256", what: "link creation, 256 clients", kgs: "kgs/create/256", by: rate, unit: "links/s"},
	{id: "create-idempotent", what: "link creation with an Idempotency-Key", kgs: "kgs/create/idempotent", by: rate, unit: "links/s"},
	{id: "batch", what: "links in batches of 1,000", kgs: "new/fill", by: items, unit: "links/s"},
	{id: "batch-idempotent", what: "batches with an Idempotency-Key", kgs: "new/fill/idempotent", by: perCPU, unit: "links per CPU second"},
	cpuOfImport("import", "URLs", "new/import"),
	cpuOfImport("import-export", "codes, tags, visits and dates", "new/import/export"),
	medianOf("keys-beside-long", "a key beside batches of long keys", "kgs/latency/beside-long"),
	medianOf("keys-beside-long-follower", "a key through a follower beside 200 such batches/s", "kgs/latency/follower/beside-long"),
	medianOf("near-0.1ms-5000", "a key through a follower, 0.1 ms away, 5,000/s", "new/near/0/5000"),
	medianOf("near-1ms-500", "a key through a follower, 1 ms away, 500/s", "new/near/1/500"),
	medianOf("near-1ms-5000", "a key through a follower, 1 ms away, 5,000/s", "new/near/1/5000"),
	medianOf("near-2ms-500", "a key through a follower, 2 ms away, 500/s", "new/near/2/500"),
	medianOf("near-2ms-5000", "a key through a follower, 2 ms away, 5,000/s", "new/near/2/5000"),
}

func medianOf(id, what, cell string) row {
	return row{id: id, what: "p50 of " + what, kgs: cell, by: p50, unit: "ms", atMost: true}
}

func cpuOfImport(id, content, cell string) row {
	return row{
		id:     id,
		what:   "CPU of three nodes and the command for an import of " + content,
		kgs:    cell,
		by:     serverCPU,
		unit:   "µs per link",
		atMost: true,
	}
}

// forRow returns the options with which both builds measure a row.
func (o options) forRow(r row) options {
	o.isSimultaneous = strings.HasPrefix(r.id, "visits")
	if r.id == "import-export" {
		o.fill /= 4 // each of its links costs several times as much as a bare URL
	}
	return o
}

// turnsOf returns how often each build measures a row in one round.
func turnsOf(r row) int {
	switch {
	case strings.HasPrefix(r.kgs, "kgs/redirect/"):
		return 1 // it must be sustained
	case strings.HasPrefix(r.id, "batch"), strings.HasPrefix(r.id, "import"):
		return 20 // they share the round's links
	}
	return 8
}

// TestAgainst implements make bench-against. A ratio to a rival also changes with the machine. This test
// shows what the code has changed, because both builds run on the same machine within seconds.
func TestAgainst(t *testing.T) {
	skipUnlessAsked(t)
	o := options{rounds: 4, seconds: 1, links: 100_000, fill: fillLinks}
	o.read(t)
	chosen := slices.DeleteFunc(slices.Clone(againstRows), func(r row) bool { return !o.only.MatchString(r.id) })
	if len(chosen) == 0 {
		t.Fatalf("ONLY=%s: no such row", o.only)
	}
	commit, ctx := cmp.Or(os.Getenv("KGS_BENCH_AGAINST"), "HEAD"), interruptible(t)
	older, err := buildOf(t, commit)
	if err != nil {
		t.Fatalf("COMMIT=%s: %v", commit, err)
	}
	binaries := map[string]string{thisTree: "", commit: older}
	result := newResult(o)
	for _, r := range chosen {
		c := cells[slices.IndexFunc(cells, func(c cell) bool { return c.name == r.kgs })]
		m, builds := newTaken(nil), []string{thisTree, commit}
		for range o.rounds {
			samples := o.forRow(r).inTurns(t, ctx, c.start, turnsOf(r), binaries[builds[0]], binaries[builds[1]])
			for i, build := range builds {
				s := samples[i]
				fmt.Printf("%-22s %-10s %s\n", c.name, build, s)
				m.samples[build] = append(m.samples[build], s)
			}
			slices.Reverse(builds)
		}
		r.kgs = thisTree
		r.rival = commit
		r.inTurns = true
		r.target = 1 - tolerance
		if r.atMost {
			r.target = 1 + tolerance
		}

		row := m.row(r)
		row.Kgs, row.Rival = c.what, "kgs "+commit
		if result.Rows = append(result.Rows, row); row.Skipped != "" {
			t.Errorf("%s: %s", r.id, row.Skipped)
		} else if isAbove := row.Judged > r.target; isAbove == r.atMost {
			t.Errorf("%s: %s times the figure of %s", r.id, figure(row.Judged), commit)
		}
	}
	result.print(os.Stdout)
	fmt.Printf("\nsaved as %s.md and .json\n", result.save(t, "against"))
}

const thisTree = "this tree"

// buildOf builds kgs of a commit. It returns an error for an unknown one, for which BinaryOf would skip the test.
func buildOf(t *testing.T, commit string) (string, error) {
	if out, err := exec.Command("git", "rev-parse", "--verify", commit+"^{commit}").CombinedOutput(); err != nil {
		return "", fmt.Errorf("git does not know %s: %w: %s", commit, err, out)
	}
	return proc.BinaryOf(t, commit), nil
}
