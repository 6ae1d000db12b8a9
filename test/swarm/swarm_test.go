package swarm

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const defaultSeeds = 24

// TestSwarm runs KGS_SWARM_SEEDS seeds from KGS_SWARM_FROM (0) on. With KGS_SWARM_SEED, it repeats that seed until
// it fails, up to KGS_SWARM_SEEDS times.
//
// KGS_SWARM_STOP leaves out the rest after the first violation. KGS_SWARM_IGNORE lists checks, separated by commas,
// whose violations do not end a history: that shows what harm follows from them.
func TestSwarm(t *testing.T) {
	tuneRuntime(t)

	repeats := os.Getenv("KGS_SWARM_SEED") != ""
	stops := repeats || os.Getenv("KGS_SWARM_STOP") != ""
	from, runs := number(t, "KGS_SWARM_FROM", 0), number(t, "KGS_SWARM_SEEDS", defaultSeeds)

	total := map[string]int{}
	for i := uint64(0); i < runs && !(stops && t.Failed()); i++ {
		seed := number(t, "KGS_SWARM_SEED", from+i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := liveSeed(t, seed)
			tell(t, w, repeats && runs == 1)

			total["histories"]++
			for what, count := range w.counts {
				total[what] += count
			}
		})
	}

	for _, what := range slices.Sorted(maps.Keys(total)) {
		t.Logf("%8d %s", total[what], what)
	}
	if !repeats && total["histories"] >= enoughSeeds {
		checkCoverage(t, total)
	}
}

// In enoughSeeds, even the rarest event happens dozens of times.
const enoughSeeds = 300

// checkCoverage fails if the histories have become tame, or the judge no longer sees what raft does.
func checkCoverage(t *testing.T, total map[string]int) {
	wanted := []string{"writes", "removals", "reads", "reads at a deposed leader", "pauses", "last crashes"}
	for _, m := range messages {
		wanted = append(wanted, "late: "+string(m))
	}
	for _, event := range events {
		wanted = append(wanted, string(event))
	}

	for _, what := range wanted {
		if total[what] == 0 {
			t.Errorf("no history has counted %q, so this test has shown nothing of it", what)
		}
	}
}

func liveSeed(t *testing.T, seed uint64) (w *world) {
	var ignored []raftcheck.Check
	for name := range strings.SplitSeq(os.Getenv("KGS_SWARM_IGNORE"), ",") {
		ignored = append(ignored, raftcheck.Check(name))
	}

	check.Bubble(t, func(*testing.T) {
		w = newWorld(newPlan(seed), ignored)
		w.live()
	})
	return w
}

// tell fails the test if the history has a violation. Package mutants reads that line.
func tell(t *testing.T, w *world, isVerbose bool) {
	if w.violation != nil || isVerbose {
		t.Logf("%s\n%s", w.plan, strings.Join(w.trace, "\n"))
	}
	if w.violation != nil {
		t.Errorf("seed %d violates %s", w.plan.seed, w.violation)
		t.Logf("again: KGS_SWARM_SEED=%d KGS_SWARM_SEEDS=500 go test ./test/swarm", w.plan.seed)
	}
}

func number(t *testing.T, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}

	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}
