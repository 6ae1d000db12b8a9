package sim

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	defaultSeeds = 2
	// seedLength is how long the nemesis of one seed works, in virtual time.
	seedLength = 90 * time.Second
)

// TestSim runs the seeds that the environment chooses. KGS_SIM_STOP leaves out the rest after the
// first violation.
func TestSim(t *testing.T) {
	verbose, stop := os.Getenv("KGS_SIM_SEED") != "", os.Getenv("KGS_SIM_STOP") != ""
	seeds := chooseSeeds(t)
	total := newTotal()
	t.Run("seeds", func(t *testing.T) {
		// A seed keeps one core busy, but for many short waits.
		slots := make(chan struct{}, 2*runtime.GOMAXPROCS(0))
		for _, seed := range seeds {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				slots <- struct{}{}
				defer func() { <-slots }()
				if stop && total.failed() {
					t.Skip("a seed before has failed")
				}
				if Profile(seed) == Mistakes {
					makeMistakes(t, seed, total, verbose)
					return
				}
				w := simulate(t, newPlan(seed, seedLength))
				w.judgeHistory()
				total.add(w)
				w.tell(t, verbose)
			})
		}
	})
	t.Log(total)
	for _, class := range total.inVain() {
		t.Errorf("%s: tried %d times, and never with an effect: this test has shown nothing of it", class, total.vain[class])
	}
}

// chooseSeeds returns the seed that KGS_SIM_SEED names, or else KGS_SIM_SEEDS seeds (2 if unset) from
// KGS_SIM_FROM (0) on, and half as many of the profile "mistakes". KGS_SIM_PROFILE leaves out all
// other profiles.
func chooseSeeds(t *testing.T) []uint64 {
	if os.Getenv("KGS_SIM_SEED") != "" {
		return []uint64{number(t, "KGS_SIM_SEED", 0)}
	}
	from, count := number(t, "KGS_SIM_FROM", 0)%FirstMistakes, number(t, "KGS_SIM_SEEDS", defaultSeeds)
	if testing.Short() {
		count = min(count, uint64(len(profiles)))
	}
	profile := os.Getenv("KGS_SIM_PROFILE")
	take := func(from, count uint64) (seeds []uint64) {
		for seed := from; uint64(len(seeds)) < count; seed++ {
			if profile == "" || Profile(seed) == profile || seed >= FirstMistakes {
				seeds = append(seeds, seed)
			}
		}
		return seeds
	}
	switch {
	case profile == "":
		return append(take(from, count), take(FirstMistakes+from, count/2)...)
	case profile == Mistakes:
		from += FirstMistakes
	case !slices.ContainsFunc(profiles, named(profile)):
		t.Fatalf("KGS_SIM_PROFILE=%s: there is no such profile; see profiles.go", profile)
	}
	return take(from, count)
}

func named(name string) func(profile) bool {
	return func(p profile) bool { return p.name == name }
}

// simulate runs a plan in a bubble of its own.
func simulate(t *testing.T, p plan) (w *world) {
	check.Bubble(t, func(t *testing.T) {
		check.Allow(t, p.length)
		w = newWorld(p, logger)
		w.live()
	})
	return w
}

// tell fails the test if there is something to tell.
func (w *world) tell(t *testing.T, verbose bool) {
	if len(w.violations) == 0 && !verbose {
		return
	}
	t.Logf("%s\n%s", w.plan, strings.Join(w.trace, "\n"))
	for i, v := range w.violations {
		if i == 20 {
			t.Errorf("and %d more", len(w.violations)-i)
			break
		}
		t.Errorf("seed %d violates %s: %s", w.plan.seed, v.oracle, v.text)
	}
	if len(w.violations) > 0 {
		t.Logf("again: KGS_SIM_SEED=%d go test ./test/sim", w.plan.seed)
	}
}

// logger is silent unless KGS_TEST_LOG names a level.
func logger(id string) hclog.Logger {
	level := hclog.LevelFromString(os.Getenv("KGS_TEST_LOG"))
	if level == hclog.NoLevel {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Name: id, Level: level, TimeFn: time.Now})
}

func number(t *testing.T, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	var n uint64
	if _, err := fmt.Sscan(text, &n); err != nil {
		t.Fatalf("%s=%s: %v", name, text, err)
	}
	return n
}

// total is the sum of all seeds.
type total struct {
	mu sync.Mutex
	tally
	started    time.Time
	seeds      int
	virtual    time.Duration
	violations int
	// firsts has the first violation of each seed. The total repeats them, because long traces hide them.
	firsts []string
}

func newTotal() *total { return &total{tally: newTally(), started: time.Now()} }

func (t *total) add(w *world) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.seeds++
	t.virtual += w.plan.length
	t.violations += len(w.violations)
	if len(w.violations) > 0 {
		t.noteFirst(w.plan.seed, w.violations[0].oracle, w.violations[0].text)
	}
	t.leaderDeaths += w.counts.leaderDeaths
	t.keys += w.counts.keys
	addCounts(t.faults, w.counts.faults)
	addCounts(t.vain, w.counts.vain)
	addCounts(t.outcomes, w.counts.outcomes)
}

func (t *total) noteFirst(seed uint64, oracle, text string) {
	t.firsts = append(t.firsts, fmt.Sprintf("\nseed %d violates %s: %.1000s", seed, oracle, text))
}

func addCounts(sum, counts map[string]int) {
	for name, n := range counts {
		sum[name] += n
	}
}

func sumOf(counts map[string]int) (sum int) {
	for _, n := range counts {
		sum += n
	}
	return sum
}

// enoughTries of a fault have an effect at least once.
const enoughTries = 20

// inVain are the faults that were tried often enough, and had no effect.
func (t *total) inVain() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.vain)), func(class string) bool {
		return t.vain[class] < enoughTries || t.faults[class] > 0
	})
}

func (t *total) failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.violations > 0
}

func (t *total) String() string {
	return fmt.Sprintf("%d seeds, %.0f virtual seconds in %.0f: %d faults, %d of them the death of a leader, and %d without an effect; %d requests (%d ok, %d refused, %d unknown); %d keys; %d violations%s",
		t.seeds, t.virtual.Seconds(), time.Since(t.started).Seconds(), sumOf(t.faults), t.leaderDeaths, sumOf(t.vain), sumOf(t.outcomes),
		t.outcomes["ok"], t.outcomes["refused"], t.outcomes["unknown"], t.keys, t.violations, strings.Join(t.firsts, ""))
}
