package swarm

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// The checks of this package, in addition to those of raftcheck.
const (
	equalLogs      raftcheck.Check = "equal logs"
	freshRead      raftcheck.Check = "fresh read"
	noDamage       raftcheck.Check = "no damage"
	noNeedlessExit raftcheck.Check = "no needless exit"
	noAlarm        raftcheck.Check = "no alarm"
	progress       raftcheck.Check = "progress"
	allRecover     raftcheck.Check = "all recover"
)

// record is what has happened in a history, up to its first violation. It is safe for concurrent use.
type record struct {
	began   time.Time
	ignored []raftcheck.Check

	mu        sync.Mutex
	trace     []string
	counts    map[string]int
	violation *raftcheck.Violation
}

func newRecord(ignored []raftcheck.Check) *record {
	return &record{began: time.Now(), ignored: ignored, counts: map[string]int{}}
}

// note adds a line to the trace.
func (r *record) note(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.violation == nil {
		line := fmt.Sprintf("%9.4fs  %s", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
		r.trace = append(r.trace, line)
	}
}

func (r *record) count(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what]++
}

func (r *record) counted(what string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[what]
}

// report ends the history, unless the check is ignored.
func (r *record) report(v raftcheck.Violation) {
	r.note("VIOLATED %s", v)

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.violation == nil && !slices.Contains(r.ignored, v.Check) {
		r.violation = &v
	}
}

func (r *record) violate(check raftcheck.Check, format string, args ...any) {
	r.report(raftcheck.Violation{Check: check, Text: fmt.Sprintf(format, args...)})
}

func (r *record) isViolated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.violation != nil
}
