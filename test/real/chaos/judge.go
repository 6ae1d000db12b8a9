package chaos

import (
	"fmt"
	"sync"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// judge collects the checks and violations of all oracles. It may be used from any goroutine.
type judge struct {
	mu         sync.Mutex
	checks     map[string]int
	violations []oracle.Violation
}

// maxViolations is the number of violations that are kept. The first ones are the most useful.
const maxViolations = 50

func newJudge() *judge {
	return &judge{checks: map[string]int{}}
}

// checked counts n checks of an oracle.
func (j *judge) checked(oracle string, n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.checks[oracle] += n
}

// violatef records that a guarantee was violated.
func (j *judge) violatef(name, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.violations) < maxViolations {
		j.violations = append(j.violations, oracle.Violation{Oracle: name, Text: fmt.Sprintf(format, args...)})
	}
}

// accept records the violations that package oracle has found.
func (j *judge) accept(found []oracle.Violation) {
	for _, v := range found {
		j.violatef(v.Oracle, "%s", v.Text)
	}
}

func (j *judge) found() []oracle.Violation {
	j.mu.Lock()
	defer j.mu.Unlock()
	return append([]oracle.Violation{}, j.violations...)
}
