package chaos

import (
	"fmt"
	"sync"

	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/report"
)

// judge collects the checks and violations of all oracles. It may be used from any goroutine.
type judge struct {
	runSeed uint64

	mu         sync.Mutex
	checks     map[string]int
	violations []report.Violation
}

// maxViolations is the number of violations that are kept. The first ones are the most useful.
const maxViolations = 50

func newJudge(seed uint64) *judge {
	return &judge{runSeed: seed, checks: map[string]int{}}
}

// checked counts n checks of an oracle.
func (j *judge) checked(oracle string, n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.checks[oracle] += n
}

// violatef records that a guarantee was violated.
func (j *judge) violatef(oracle, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.violations) < maxViolations {
		j.violations = append(j.violations, report.Violation{
			Oracle: oracle,
			Seed:   j.runSeed,
			Text:   fmt.Sprintf(format, args...),
		})
	}
}

// accept records the violations that package oracle has found.
func (j *judge) accept(found []oracle.Violation) {
	for _, v := range found {
		j.violatef(v.Oracle, "%s", v.Text)
	}
}

func (j *judge) found() []report.Violation {
	j.mu.Lock()
	defer j.mu.Unlock()
	return append([]report.Violation{}, j.violations...)
}
