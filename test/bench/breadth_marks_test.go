package bench

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	growthLimit = 2 // a row is marked if its cost per item grows by this factor with the size
	excessLimit = 5 // or if it costs over this many times its baseline
)

// itemCost is the CPU time per item, in µs.
type itemCost struct {
	node, caller float64
	start        float64 // what a minimal Go program would have needed to start as often as the caller did
}

func (c itemCost) total() float64 { return c.node + c.caller }

func (c itemCost) String() string {
	return figure(rounded(c.node, 3)) + " + " + figure(rounded(c.caller, 3))
}

// costRow is the cost of a use case through one interface.
type costRow struct {
	id, item        string
	via             way
	smaller, larger itemCost // at the two sizes
	err             error    // why there are no costs

	baseline way     // "" if there is none
	excess   float64 // the cost at the larger size, divided by that of the baseline
}

func (r costRow) hasCosts() bool { return r.larger.total() > 0 }

// keepLowest adds a measurement. An error counts only while no measurement has succeeded.
func (r *costRow) keepLowest(smaller, larger itemCost, err error) {
	lower := func(a, b itemCost) itemCost {
		if b.total() < a.total() {
			return b
		}
		return a
	}

	switch {
	case err == nil && r.hasCosts():
		r.smaller, r.larger = lower(r.smaller, smaller), lower(r.larger, larger)
	case err == nil:
		r.smaller, r.larger, r.err = smaller, larger, nil
	case !r.hasCosts():
		r.err = err
	}
}

// compareCosts gives each row of one use case its baseline. It compares the larger size, at which fixed costs
// weigh less.
func compareCosts(costs []costRow) {
	for i := range costs {
		r := &costs[i]
		r.baseline, r.excess = "", 0
		for _, other := range costs {
			if excess := r.timesCostOf(other); excess > r.excess {
				r.baseline, r.excess = other.via, excess
			}
		}
	}
}

// timesCostOf returns how many times the cost of another row r has, or 0 if that is no baseline for r.
func (r costRow) timesCostOf(other costRow) float64 {
	switch {
	case !r.hasCosts() || !other.hasCosts() || r.via == other.via:
		return 0
	case other.via == bareOf[r.via]:
		return r.larger.caller / other.larger.caller
	case r.via.isScript() || other.via.isScript():
		return 0
	}
	return r.larger.total() / (other.larger.total() + r.larger.start)
}

func (r costRow) growth() float64 {
	if !r.hasCosts() {
		return 0
	}
	return r.larger.total() / r.smaller.total()
}

func (r costRow) marks() (marks []string) {
	if r.growth() >= growthLimit {
		marks = append(marks, "GROWS")
	}
	if r.excess > excessLimit {
		marks = append(marks, "COSTLY")
	}
	return marks
}

func (r costRow) isMarked() bool { return len(r.marks()) > 0 }

// worstFirst returns the marked rows, ordered by how far they exceed a limit.
func worstFirst(costs []costRow) []costRow {
	overLimit := func(r costRow) float64 { return max(r.growth()/growthLimit, r.excess/excessLimit) }

	marked := slices.DeleteFunc(slices.Clone(costs), func(r costRow) bool { return !r.isMarked() })
	slices.SortStableFunc(marked, func(a, b costRow) int { return cmp.Compare(overLimit(b), overLimit(a)) })
	return marked
}

// columns returns the costs at both sizes, the growth, the comparison with the baseline and the marks.
func (r costRow) columns() []string {
	if !r.hasCosts() {
		return []string{"", "", "", "", "FAILED"}
	}

	excess := ""
	if r.excess > 1 {
		excess = fmt.Sprintf("%.1f × %s", r.excess, r.baseline)
	}
	return []string{r.smaller.String(), r.larger.String(), fmt.Sprintf("%.1f", r.growth()), excess, strings.Join(r.marks(), ", ")}
}

func steadyRow(via way, cost itemCost) costRow {
	return costRow{via: via, smaller: cost, larger: cost}
}

func TestCostThatDoublesIsMarked(t *testing.T) {
	r := costRow{smaller: itemCost{node: 8, caller: 2}, larger: itemCost{node: 17, caller: 2}}
	check.Equal(t, r.isMarked(), false)

	r.larger.node = 18
	check.DeepEqual(t, r.marks(), []string{"GROWS"})
}

func TestCostlyInterfacesAreMarked(t *testing.T) {
	others := []costRow{
		steadyRow(viaHTTP, itemCost{node: 8, caller: 2}),
		steadyRow(viaBarePython, itemCost{node: 8, caller: 20}),
		steadyRow(viaBareNode, itemCost{node: 8, caller: 100}),
		{via: viaGo, err: errors.New("busy")},
	}

	for name, c := range map[string]struct {
		row      costRow
		baseline way
		isMarked bool
	}{
		"five times":            {steadyRow(viaCommand, itemCost{node: 30, caller: 20}), viaHTTP, false},
		"over five times":       {steadyRow(viaCommand, itemCost{node: 31, caller: 20}), viaHTTP, true},
		"the start of programs": {steadyRow(viaCommand, itemCost{node: 8, caller: 500, start: 100}), viaHTTP, false},
		"a slow start":          {steadyRow(viaCommand, itemCost{node: 8, caller: 600, start: 100}), viaHTTP, true},
		"a slow language":       {steadyRow(viaTypeScript, itemCost{node: 8, caller: 400}), viaBareNode, false},
		"a slow client":         {steadyRow(viaPython, itemCost{node: 8, caller: 101}), viaBarePython, true},
	} {
		t.Run(name, func(t *testing.T) {
			costs := append([]costRow{c.row}, others...)
			compareCosts(costs)

			check.Equal(t, costs[0].baseline, c.baseline)
			check.Equal(t, costs[0].isMarked(), c.isMarked)
			check.Equal(t, len(worstFirst(costs[1:])), 0)
		})
	}
}

func TestARowKeepsItsLowestCosts(t *testing.T) {
	var r costRow
	busy := errors.New("busy")

	r.keepLowest(itemCost{}, itemCost{}, busy)
	check.ErrorIs(t, r.err, busy)

	r.keepLowest(itemCost{node: 10}, itemCost{node: 30}, nil)
	r.keepLowest(itemCost{}, itemCost{}, busy)
	r.keepLowest(itemCost{node: 12}, itemCost{node: 15}, nil)
	check.NoError(t, r.err)
	check.Equal(t, r.growth(), 1.5)
}

func TestTheWorstRowComesFirst(t *testing.T) {
	cost := itemCost{node: 1}
	marked := worstFirst([]costRow{
		{id: "plain", smaller: cost, larger: cost},
		{id: "costly", smaller: cost, larger: cost, excess: 6},
		{id: "growing", smaller: cost, larger: itemCost{node: 4}},
	})

	check.Equal(t, len(marked), 2)
	check.Equal(t, marked[0].id, "growing")
}
