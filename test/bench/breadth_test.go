package bench

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// subject is a group of use cases that share the data of a node.
type subject struct {
	name  string
	stock func(*scene) // stores that data
	cases []useCase    // those that read come first, so that they find only the stock
}

var subjects = []subject{keySubject, codeSubject, linkSubject, bulkSubject, adminSubject, backupSubject}

// useCase is an operation that users call.
type useCase struct {
	id    string
	item  string            // what the cost is divided by
	calls int               // of one measurement
	draw  func(*scene) step // prepares a call, which is not timed
}

const (
	manyCalls = 50 // of an operation on one item
	someCalls = 10 // of a report, or of an operation that adds to a short list
	fewCalls  = 3  // of a list, and the most runs of a command
)

// step is one call of a use case, in each interface that offers it.
type step struct {
	items    int // 0 means one
	requests []request
	command  []string
	inGo     func() error
	script   *scriptCall
}

// maxMeasurements is how often a row is measured while it has a mark or fails.
const maxMeasurements = 3

// TestBreadth implements make bench-breadth.
func TestBreadth(t *testing.T) {
	setting(t, "KGS_BENCH_BREADTH")
	o := options{links: client.MaxBatch}
	o.read(t)
	if o.links < 1000 || o.links > client.MaxBatch {
		t.Fatalf("LINKS=%d: want 1000 to %d", o.links, client.MaxBatch)
	}

	chosen := chooseSubjects(o)
	if len(chosen) == 0 {
		t.Fatalf("ONLY=%s: no such row", o.only)
	}

	seed := readSeed(t)
	size := o.links / 10
	size -= rand.New(rand.NewPCG(seed, 0)).IntN(size / 5)
	heading := fmt.Sprintf("SEED=%d, sizes %d and %d. CPU time per item in µs, of the node + the caller.\n\n", seed, size, 10*size)
	fmt.Print(heading)

	ctx := interruptible(t)
	with := newCallers(t, ctx)
	var all []costRow
	for _, sub := range chosen {
		t.Run(sub.name, func(t *testing.T) {
			scenes := [2]*scene{newScene(t, ctx, sub, seed, size), newScene(t, ctx, sub, seed, 10*size)}
			fmt.Print(costHeader)
			for _, c := range sub.cases {
				costs := with.measureCase(c, scenes)
				check.NoError(t, ctx.Err())
				fmt.Print(costLines(costs))
				reportFailures(t, costs)
				all = append(all, costs...)
			}
		})
		check.NoError(t, ctx.Err())
	}

	reportCosts(t, heading, all)
}

// chooseSubjects returns the subjects with only the use cases that ONLY names.
func chooseSubjects(o options) (chosen []subject) {
	for _, sub := range subjects {
		sub.cases = slices.DeleteFunc(slices.Clone(sub.cases), func(c useCase) bool { return !o.only.MatchString(c.id) })
		if len(sub.cases) > 0 {
			chosen = append(chosen, sub)
		}
	}
	return chosen
}

// readSeed returns SEED, or a new seed if that is not set.
func readSeed(t *testing.T) uint64 {
	text := os.Getenv("KGS_BENCH_SEED")
	if text == "" {
		return rand.Uint64N(1e6)
	}

	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("SEED=%s: want a whole number", text)
	}
	return seed
}

// measureCase returns a row for each interface that offers a use case. Background work of a node can hit any
// measurement, so a row with a mark is measured again, and keeps its lowest costs.
func (c *callers) measureCase(use useCase, scenes [2]*scene) (costs []costRow) {
	for _, via := range c.offering(use.draw(scenes[0])) {
		costs = append(costs, costRow{id: use.id, item: use.item, via: via})
	}

	for attempt := range maxMeasurements {
		for i := range costs {
			if r := &costs[i]; attempt == 0 || r.err != nil || r.isMarked() {
				r.keepLowest(c.measureBoth(use, r.via, scenes))
			}
		}
		compareCosts(costs)
	}
	return costs
}

func reportFailures(t *testing.T, costs []costRow) {
	for _, r := range costs {
		if r.err != nil {
			t.Errorf("%s through %s: %v", r.id, r.via, r.err)
		}
	}
}

// reportCosts prints the marked rows, the worst first, and saves all rows.
func reportCosts(t *testing.T, heading string, all []costRow) {
	marked := worstFirst(all)
	summary := fmt.Sprintf("%s%d of %d rows are marked.\n\n%s%s", heading, len(marked), len(all), costHeader, costLines(marked))
	path := filepath.Join(resultDir(t), "breadth.md")
	check.NoError(t, os.WriteFile(path, []byte(summary+"\nAll rows:\n\n"+costHeader+costLines(all)), 0o644))
	fmt.Printf("\n%s\nsaved as %s\n", summary, path)
}

const costHeader = "| row | through | per | smaller | larger | growth | times the baseline | marks |\n|---|---|---|---|---|---|---|---|\n"

func costLines(costs []costRow) string {
	var lines strings.Builder
	for _, r := range costs {
		fmt.Fprintf(&lines, "| `%s` | %s | %s | %s |\n", r.id, r.via, r.item, strings.Join(r.columns(), " | "))
	}
	return lines.String()
}
