package proc

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	lookEach = 50 * time.Millisecond
	// longestGap is how long the test may go without a look before that counts as a stall.
	longestGap = 250 * time.Millisecond
	// aftermath is how long a stall still has effects, such as the election that it has caused.
	aftermath = time.Second
)

// Stalls records when the machine kept the test or a node from running. Promises about time, such as "no request
// fails during a restart", do not hold then. It asks the system and not the nodes, so a node that hangs by its own
// fault is no stall. Nor is a node that the test has frozen.
//
// A nil Stalls has none. It is safe for concurrent use.
type Stalls struct {
	mu      sync.Mutex
	nodes   []*Node
	looked  time.Time
	periods []period
}

type period struct{ began, ended time.Time }

// WatchStalls records stalls from now until the test ends. It includes the nodes that join later.
func (c *Cluster) WatchStalls() *Stalls {
	c.stalls = WatchStalls(c.tb, c.Nodes...)
	return c.stalls
}

// WatchStalls records the stalls of the test's own process and of some nodes, from now until the test ends.
func WatchStalls(tb testing.TB, nodes ...*Node) *Stalls {
	s := &Stalls{nodes: slices.Clone(nodes), looked: time.Now()}

	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ctx := tb.Context(); ctx.Err() == nil; time.Sleep(lookEach) {
			s.look()
		}
	})
	tb.Cleanup(watcher.Wait)
	return s
}

func (s *Stalls) add(n *Node) {
	if s == nil {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes, n)
}

func (s *Stalls) look() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record(slices.ContainsFunc(s.nodes, (*Node).isStalled), time.Now())
}

func (s *Stalls) record(nodeIsStalled bool, now time.Time) {
	if nodeIsStalled || now.Sub(s.looked) > longestGap {
		s.periods = append(s.periods, period{s.looked, now})
	}
	s.looked = now
}

// Between returns how much of the time between two moments was a stall.
func (s *Stalls) Between(from, to time.Time) (total time.Duration) {
	if s == nil {
		return 0
	}
	s.look() // after a stall, the caller may run before the watcher does

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.periods {
		total += max(0, min(p.ended.Sub(from), to.Sub(from))-max(p.began.Sub(from), 0))
	}
	return total
}

// Disturbed reports whether a stall may have affected something that happened between two moments. That needs more
// than a moment's delay.
func (s *Stalls) Disturbed(from, to time.Time) bool {
	return s.Between(from.Add(-aftermath), to) >= longestGap
}

// isStalled reports whether something other than the test has stopped the node's process.
func (n *Node) isStalled() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	select {
	case <-n.exited:
		return false
	default:
		return n.process != nil && !n.isFrozen && isStopped(fmt.Sprint(n.process.Process.Pid))
	}
}

// isStopped reports whether a process or its tracer is stopped. Without /proc, it reports false.
func isStopped(pid string) bool {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, tracer, _ := strings.Cut(string(status), "\nTracerPid:\t")
	tracer, _, _ = strings.Cut(tracer, "\n")

	isTraced := tracer != "" && tracer != "0"
	return strings.Contains(string(status), "\nState:\tT") || isTraced && isStopped(tracer)
}
