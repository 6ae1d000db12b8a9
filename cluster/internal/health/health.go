// Package health decides whether this node is ready to serve, and whether it is fit to lead. It only reads the
// other parts. Package peers judges the other members by what their monitors report.
package health

import (
	"cmp"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
)

// readyLag is how many log entries a ready node may be behind.
const readyLag = 10_000

// Check is one thing a node needs in order to serve.
type Check struct {
	Name   string
	OK     bool
	Detail string // what is missing
	Remark string // a warning that does not affect OK, or ""

	Starting bool // not OK because this node has not caught up with its cluster since its start
}

// Dir is the data directory. Package datadir documents the methods.
type Dir interface {
	Fault() error
	Stall() error
}

// Freshness is how current this node is. Package reads documents the methods.
type Freshness interface {
	Age() (age time.Duration, leading bool)
	Silence() time.Duration
}

// Progress is whether this node has caught up. Package reads documents the methods.
type Progress interface {
	CaughtUp() bool
	EverCaughtUp() bool
}

// Monitor judges one node. It is safe for concurrent use.
type Monitor struct {
	Node      string        // its id
	Heartbeat time.Duration // raft's heartbeat timeout

	Dir      Dir
	Applies  interface{ Stall() error } // see TimedFSM
	Disk     *disk.Guard
	Machine  *fsm.Machine
	Clock    *clocks.Clock
	Reads    Freshness
	Progress Progress

	Leader   func() string // its id, or ""
	Lag      func() int64  // committed entries that are not applied
	Outside  func() string // why the node has not joined, or ""
	Disputed func() string // why its cluster may be a mistake, or ""
	Stopping func() bool
}

// Ready lists what the node needs in order to serve, and what is missing.
func (m *Monitor) Ready() []Check {
	problem, wrongClock, leader := m.Problem(), m.Clock.Fault(), m.Leader()
	full, _ := m.Disk.Fullness()
	age, leading := m.Reads.Age()
	checks := []Check{
		{Name: "node", OK: problem == "", Detail: problem},
		{Name: "disk", OK: full == "", Detail: "full on " + full},
		{Name: "clock", OK: wrongClock == "", Detail: wrongClock, Remark: m.Clock.Remark(m.Machine)},
		m.checkJoined(),
		{Name: "leader", OK: leader != "", Detail: "no leader is known"},
		m.checkCaughtUp(age),
	}
	switch {
	case leader == m.Node:
		checks = append(checks, Check{Name: "leading", OK: leading, Detail: "elected, but its state is not complete yet"})
	case leader != "" && !leading:
		silence := m.Reads.Silence()
		checks = append(checks, Check{
			Name: "leader-contact", OK: silence < m.leaderlessAfter(), Detail: fmt.Sprintf("nothing heard for %s", silence.Round(time.Millisecond)),
		})
	}
	return checks
}

func (m *Monitor) checkJoined() Check {
	c := Check{Name: "cluster", OK: m.Machine.ClusterID() != "", Detail: "not formed, or not joined yet"}
	if reason := m.Outside(); reason != "" {
		c.Detail = "not joined yet: " + reason
	}
	if reason := m.Disputed(); reason != "" {
		c.OK, c.Detail, c.Starting = false, reason, true
	}
	return c
}

// checkCaughtUp checks that the node has applied everything acknowledged before its start, and lags little now.
func (m *Monitor) checkCaughtUp(age time.Duration) Check {
	lag := m.Lag()
	c := Check{Name: "caught-up", OK: lag < readyLag, Detail: fmt.Sprintf("%d log entries behind", lag), Starting: !m.Progress.EverCaughtUp()}
	if err := m.Applies.Stall(); err != nil {
		c.OK, c.Detail = false, err.Error()
	}
	if c.OK && !m.Progress.CaughtUp() {
		c.OK, c.Detail = false, "still catching up after its start"
	}
	if c.OK && age >= m.leaderlessAfter() {
		c.OK, c.Detail = false, fmt.Sprintf("its state may be %s old", age.Round(time.Millisecond))
	}
	return c
}

// Problem says why the node cannot continue, or why its log hangs; "" if neither is so.
func (m *Monitor) Problem() string {
	if err := cmp.Or(m.Dir.Fault(), m.Dir.Stall()); err != nil {
		return err.Error()
	}
	return ""
}

// Report adds to the node's status why other nodes should not count on it.
func (m *Monitor) Report(s *clusterpb.StatusResponse) {
	s.Fault = cmp.Or(m.Problem(), m.Clock.Fault())
	if s.DiskFull, _ = m.Disk.Fullness(); s.DiskFull != "" && s.Fault == "" {
		s.Fault = "disk full on " + s.DiskFull
	}
	if err := m.Applies.Stall(); err != nil && s.Fault == "" {
		s.Fault = err.Error()
	}
	if s.Stopping = m.Stopping(); s.Stopping && s.Fault == "" {
		s.Fault = "it is being stopped"
	}
}

// AvoidsLeadership reports whether another node should be elected if possible. A node that is not fit
// to lead leaves the election to others for a while.
func (m *Monitor) AvoidsLeadership() bool {
	full, _ := m.Disk.Fullness()
	if full == "" && !m.Stopping() && m.Dir.Stall() == nil && m.Applies.Stall() == nil && m.Clock.Wrong() == 0 {
		return false
	}
	return m.Reads.Silence() < m.leaderlessAfter()
}

// leaderlessAfter is how long the node waits for another leader. After that time, either it is cut off, or the
// others cannot lead.
func (m *Monitor) leaderlessAfter() time.Duration { return 3*m.Heartbeat + time.Second }
