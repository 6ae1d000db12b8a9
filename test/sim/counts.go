package sim

import (
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// tally has the numbers of one run, or of several.
type tally struct {
	faults       map[string]int // by class, if they had an effect
	vain         map[string]int // faults that had no effect
	outcomes     map[string]int // of the clients' requests
	leaderDeaths int
	keys         int // issued to clients, each once
}

func newTally() tally {
	return tally{faults: map[string]int{}, vain: map[string]int{}, outcomes: map[string]int{}}
}

// counts is what a run counts while it lasts.
type counts struct {
	mu sync.Mutex
	tally
	deaths []time.Duration // of a leader, while nothing else was wrong: its successor's first write counts

	recoveries []float64 // milliseconds from each of those deaths to that write
}

func newCounts() *counts { return &counts{tally: newTally()} }

// fault counts one that had an effect; others are only remembered as tried in vain.
func (c *counts) fault(class string, struck bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if struck {
		c.faults[class]++
	} else {
		c.vain[class]++
	}
}

func (c *counts) had(class string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.faults[class] > 0
}

// death counts the death of a leader.
func (c *counts) death() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaderDeaths++
}

// timed notes when something began that clients notice.
func (c *counts) timed(list *[]time.Duration, at time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*list = append(*list, at)
}

func (c *counts) op(op oracle.Op) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outcomes[op.Outcome.String()]++
}

// sum is what the history adds.
func (c *counts) sum(ops []oracle.Op) {
	keys := map[string]bool{}
	for i := range ops {
		op := &ops[i]
		if op.Outcome != oracle.OK {
			continue
		}
		switch op.Kind {
		case oracle.Take:
			for _, key := range op.GotKeys {
				keys[key] = true
			}
		case oracle.Create:
			keys[op.GotKey] = true
		}
	}
	c.keys = len(keys)
	c.timings(ops)
}

// timings are the times from each death to the first write that succeeded after it.
func (c *counts) timings(ops []oracle.Op) {
	writes := func(after time.Duration) (float64, bool) {
		first := oracle.Never
		for i := range ops {
			op := &ops[i]
			if op.Return > after &&
				op.Return < first &&
				op.Outcome == oracle.OK &&
				op.Kind != oracle.Get &&
				op.Kind != oracle.Redirect &&
				op.Call >= after-10*time.Second {
				first = op.Return
			}
			if op.Call > first {
				break
			}
		}
		return (first - after).Seconds() * 1000, first != oracle.Never
	}
	for _, at := range c.deaths {
		if ms, ok := writes(at); ok {
			c.recoveries = append(c.recoveries, ms)
		}
	}
}
