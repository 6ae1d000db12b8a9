package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/mistakes"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/report"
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
		t.Errorf("%s: %s\nagain: KGS_SIM_SEED=%d go test ./test/sim", v.Oracle, v.Text, seed)
	}
}

func (t *total) addMistakes(seed uint64, r mistakes.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	sum := &t.run
	sum.Seeds = append(sum.Seeds, seed)
	sum.Nodes += r.Machines
	sum.Virtual += r.Lasted.Seconds()
	sum.Keys += uint64(r.Keys)
	sum.Links += uint64(r.Links)
	for name, n := range r.Mistakes {
		sum.Faults[name] += n
	}
	for _, v := range r.Violations {
		sum.Violations = append(sum.Violations, report.Violation{Oracle: v.Oracle, Seed: seed, Text: v.Text})
	}
}
