package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Few seeds have this fault, and without clients it costs little.
func TestP9_SlowDisksElectALeader(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				p := newPlan(seed, 0)
				p.nodes = []int{3, 5}[seed%2]
				w := newWorld(p, logger)
				w.form()

				newNemesis(w).begin(throttledDisks)
				w.probes.Wait()
				w.close()

				t.Log(strings.Join(w.trace, "\n"))
				for _, v := range w.violations {
					t.Errorf("%s: %s", v.oracle, v.text)
				}
			})
		})
	}
}
