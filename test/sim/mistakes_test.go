package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/mistakes"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// makeMistakes runs a seed of the profile "mistakes".
func makeMistakes(t *testing.T, seed uint64, total *total, verbose bool) {
	var r mistakes.Result
	dir := t.TempDir()
	check.Bubble(t, func(t *testing.T) {
		check.Allow(t, time.Minute) // a large exclusion takes seconds of CPU time
		r = mistakes.Run(seed-FirstMistakes, dir, logger)
	})
	total.addMistakes(seed, r)
	if verbose || len(r.Violations) > 0 {
		t.Logf("seed %d: profile %s\n%s", seed, Mistakes, strings.Join(r.Trace, "\n"))
	}
	for _, v := range r.Violations {
		t.Errorf("seed %d violates %s: %s\nagain: KGS_SIM_SEED=%[1]d go test ./test/sim", seed, v.Oracle, v.Text)
	}
}

func (t *total) addMistakes(seed uint64, r mistakes.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.seeds++
	t.virtual += r.Lasted
	t.violations += len(r.Violations)
	if len(r.Violations) > 0 {
		t.noteFirst(seed, r.Violations[0].Oracle, r.Violations[0].Text)
	}
	t.keys += r.Keys
	addCounts(t.faults, r.Mistakes)
}
