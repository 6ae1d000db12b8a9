// Package health defines when a node is healthy. The readiness probe, the cluster's status, the metrics, and the
// decisions about removals, promotions and leadership transfers all use these checks. Other nodes get the result as
// part of this node's status (see peers.Member). docs/testing/README.md states the guarantee as property P13.
//
// A node is healthy if it meets two conditions. First, it has no fault of its own, such as a full disk or a
// wrong clock. Second, it makes progress: a follower applies the committed entries and can reach the leader,
// and a leader commits entries. If the cluster works but this node makes no progress, the node refuses
// requests at once, so that the client can try another node (outlook.go).
//
// [Monitor] makes these checks. Four other types watch for particular problems:
//
//   - [Disks] reacts to full disks.
//   - [Delays] warns about a slow machine or network.
//   - [Divergence] reports members whose state differs from the leader's.
//   - [Ports] reports members that accept no new connections.
//
// The readiness probe tells whether one node is ready for requests. The cluster's status lists the health of all
// members, and its rules differ from the probe's in these points:
//
//   - A short election makes no node unhealthy.
//   - A node is unhealthy while it shuts down, or if the node that reports the status cannot reach it.
//   - If two followers cannot reach each other, one of the two is unhealthy.
//   - A node is unhealthy if several disk writes in a row were slow ([SlowWrite]), and the latest took over a
//     second. An election would wait too long for that node's vote. The node is healthy again after a write that
//     takes at most a second, or after it has written nothing for three heartbeat timeouts plus a second.
package health

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/control/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
)

// readyLag is how many log entries a ready node may be behind.
const readyLag = 10_000

// Check is one thing a node needs in order to serve.
type Check struct {
	Name   string
	OK     bool
	Detail string // what is missing; anybody may read it
	Remark string // a warning that does not affect OK, or ""

	Starting   bool // not OK because this node still waits to catch up with its cluster after its start
	Leaderless bool // not OK for longer than an election takes: it is no use waiting for a leader
	Failed     bool // not OK until a restart: the node cannot go on, and has called Config.Fatal
	OtherSide  bool // not OK while another side of a split brain runs, which starting more voters could stop

	CatchUp string // peers.CatchUpRunning or CatchUpRetrying if Detail describes a snapshot for this node

	// ClosedPorts lists the members that this node reaches only over existing connections, as "ID=PORT,...".
	// It does not affect OK.
	ClosedPorts string

	// Damaged means that the others cannot count on this node; see peers.ErrDamaged. It does not affect OK,
	// because the node still serves, and an admin may need it for a backup or an export.
	Damaged bool

	// private replaces Detail in the status, which needs a token, and in the log. It quotes an
	// error of the disk or the network, which can name paths and addresses.
	private string
}

func (c Check) fullDetail() string { return cmp.Or(c.private, c.Detail) }

// Dir is the data directory. Package datadir documents the methods.
type Dir interface {
	Fault() error
	Stall() error
	Damage() error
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

// Raft is the position of raft's log.
type Raft interface {
	LastIndex() uint64
	CommitIndex() uint64
	AppliedIndex() uint64
}

// Network is what Reachability finds out.
type Network interface {
	Broken() map[string]error
	Uncallable() bool
	LeftOut() bool
	SlowestWrite() time.Duration
}

// Transport knows of a snapshot that this node is being sent; see raftnet.Transport.
type Transport interface {
	Incoming() raftnet.Progress
	IncomingFailure() error
}

// Router knows who leads; see forward.Router.
type Router interface {
	Current() forward.Ref
}

// Lifecycle knows why the node has not joined, and whether it has met another side; see lifecycle.Loop.
type Lifecycle interface {
	JoinRefusal() string
	OtherSide() string
}

// Monitor judges one node. It is safe for concurrent use.
type Monitor struct {
	Node      string        // its id
	Heartbeat time.Duration // raft's heartbeat timeout

	Dir          Dir
	Applies      interface{ Stall() error } // see TimedFSM
	Writes       *TimedLog
	Raft         Raft
	Reachability Network
	Ports        *Ports
	Disk         *disk.Guard
	Machine      *fsm.Machine
	Clock        *clocks.Clock
	Reads        Freshness
	Progress     Progress
	Transport    Transport

	Router    Router
	Lifecycle Lifecycle
	Stopping  func() bool

	waiting    atomic.Pointer[waitingCommit]
	stranded   atomic.Bool   // see watchStart
	unmigrated time.Duration // for how long the cluster has not migrated; only Run uses it
	leftOut    int           // for how many seconds; only Run uses it
	lagged     atomic.Int64  // a time.Duration; see watchLag
	cutOff     atomic.Int64  // a time.Duration; see watchCalls
}

// Ready lists what the node needs in order to serve, and what is missing.
func (m *Monitor) Ready() []Check {
	wrongClock, leader := m.Clock.Fault(), m.Router.Current().ID
	age, leading := m.Reads.Age()
	checks := []Check{
		m.checkNode(),
		m.checkDisk(),
		{Name: "clock", OK: wrongClock == "", Detail: wrongClock, Remark: m.Clock.Remark(m.Machine)},
		m.checkJoined(),
		m.checkLeader(leader),
		m.checkCaughtUp(age),
	}

	switch {
	case leader == m.Node:
		checks = append(checks, Check{
			Name:   "leading",
			OK:     leading,
			Detail: "elected, but its state is not complete yet",
		}, m.checkCommits())
	case leader != "" && !leading:
		checks = append(checks, m.checkContact(leader))
	}

	if m.Machine.Uninitialized() {
		checks = append(checks, Check{Name: "initialized", Detail: failure.ErrNotInitialized.Error()})
	}

	return checks
}

// Leaderless reports whether a check says that it is no use waiting for a leader.
func (m *Monitor) Leaderless() bool {
	if leader := m.Router.Current().ID; leader != "" {
		return m.Reachability.Broken()[leader] != nil
	}
	return m.Reads.Silence() >= patience(m.Heartbeat)
}

// Lag returns how many committed entries are not applied.
func (m *Monitor) Lag() int64 { return int64(m.Raft.CommitIndex()) - int64(m.Raft.AppliedIndex()) }

func (m *Monitor) checkNode() Check {
	fault, stall := m.Dir.Fault(), m.Dir.Stall()
	switch {
	case fault != nil:
		return Check{Name: "node", Failed: true, Detail: "it cannot continue; see its log", private: fault.Error()}
	case errors.Is(stall, raftlog.ErrStalled):
		return Check{Name: "node", Detail: stall.Error()}
	case stall != nil:
		return Check{Name: "node", Detail: "raft log: a write failed; check its disk", private: stall.Error()}
	}
	return Check{Name: "node", OK: true}
}

// checkLeader names another side of a split brain, because the usual cure, starting the other
// voters, could stop that side.
func (m *Monitor) checkLeader(leader string) Check {
	check := Check{
		Name:       "leader",
		OK:         leader != "",
		Detail:     "no leader is known",
		Leaderless: leader == "" && m.Reads.Silence() >= patience(m.Heartbeat),
	}
	if node := m.Lifecycle.OtherSide(); node != "" {
		check.Detail += ", and another side of this cluster runs on " + node
		check.OtherSide = !check.OK
	}
	return check
}

// checkDisk does not fail for a slow disk: the node still serves, and all others may be as slow.
func (m *Monitor) checkDisk() Check {
	if full, _ := m.Disk.Fullness(); full != "" {
		return Check{Name: "disk", Detail: "full on " + full}
	}

	check := Check{Name: "disk", OK: true}
	if speed := m.Writes.Speed(); speed.IsSlow() {
		check.Remark = "slow: " + describeWrite(speed)
	}
	if m.Dir.Damage() != nil {
		check.Damaged = true
		check.Remark = "damaged: see 'kgs status'"
	}
	return check
}

func describeWrite(speed Speed) string {
	return fmt.Sprintf("its latest write to the log took %s", speed.Write.Round(10*time.Millisecond))
}

// SlowestWrite returns the latest write of the slowest disk that an election may have to wait for,
// or 0 if no disk is slow.
func (m *Monitor) SlowestWrite() time.Duration {
	slowest := m.Reachability.SlowestWrite()
	if own := m.Writes.Speed(); own.IsSlow() {
		return max(slowest, own.Write)
	}
	return slowest
}

func (m *Monitor) checkCommits() Check {
	stall := m.CommitStall()
	return Check{
		Name:   "commits",
		OK:     stall < patience(m.Heartbeat),
		Detail: fmt.Sprintf("it has committed nothing for %s; check the followers' disks, and whether large packets reach them", stall.Round(time.Second)),
	}
}

func (m *Monitor) checkContact(leader string) Check {
	if err := m.Reachability.Broken()[leader]; err != nil {
		const detail = "it cannot call the leader; check the address that the leader advertises, and the firewall"
		return Check{
			Name:       "leader-contact",
			Leaderless: true,
			Detail:     detail,
			private:    detail + ": " + err.Error(),
		}
	}

	silence := m.Reads.Silence()
	return Check{
		Name:   "leader-contact",
		OK:     silence < patience(m.Heartbeat),
		Detail: fmt.Sprintf("nothing heard for %s", silence.Round(time.Millisecond)),
	}
}

func (m *Monitor) checkJoined() Check {
	c := Check{Name: "cluster", OK: m.Machine.ClusterID() != "", Detail: "not formed, or not joined yet"}
	if reason := m.Lifecycle.JoinRefusal(); reason != "" {
		c.Detail = "not joined yet: " + reason
	}

	c.ClosedPorts = m.Ports.publicList()
	if c.ClosedPorts != "" {
		c.Remark = "new connections to these cluster ports fail: " + c.ClosedPorts
	}

	m.explainTransfer(&c)
	return c
}

// explainTransfer puts the progress of a snapshot for this node, if any, into a failed check.
func (m *Monitor) explainTransfer(c *Check) {
	if c.OK {
		return
	}

	var facts []string
	if progress := m.Transport.Incoming(); progress.Phase != raftnet.NoTransfer {
		facts = append(facts, progress.String())
		c.CatchUp = peers.CatchUpRunning
	}

	var cause string
	if err := m.Transport.IncomingFailure(); err != nil && m.follows() {
		// A detail is one line, and protobuf encodes only UTF-8.
		cause, _, _ = strings.Cut(strings.ToValidUTF8(err.Error(), "?"), "\n")
		facts = append(facts, "the last attempt has failed")
		c.CatchUp = peers.CatchUpRetrying
	}

	if len(facts) > 0 {
		c.Detail = fmt.Sprintf("%v: %s", peers.ErrSentState, strings.Join(facts, "; "))
	}
	if cause != "" {
		c.private = c.Detail + ": " + cause
	}
}

// checkCaughtUp checks that the node has applied everything acknowledged before its start, and
// lags little now.
func (m *Monitor) checkCaughtUp(age time.Duration) Check {
	lag := m.Lag()
	c := Check{
		Name:     "caught-up",
		OK:       lag < readyLag,
		Detail:   fmt.Sprintf("%d log entries behind", lag),
		Starting: !m.Progress.EverCaughtUp(),
	}
	if c.Starting && m.stranded.Load() {
		c.Starting, c.Remark = false, strandedRemark
	}
	if err := m.Applies.Stall(); err != nil {
		c.OK, c.Detail = false, err.Error()
	}
	if c.OK && !m.Progress.CaughtUp() {
		c.OK, c.Detail = false, cmp.Or(m.whyUnmigrated(), "still catching up after its start")
	}
	if c.OK && age >= patience(m.Heartbeat) {
		c.OK, c.Detail = false, fmt.Sprintf("its state may be %s old, because log entries arrive or are applied late; check its CPU load, network and disk", age.Round(time.Millisecond))
	}

	if m.Applies.Stall() == nil {
		m.explainTransfer(&c)
	}
	return c
}

// Problem says why the node cannot continue, or why its log hangs; "" if neither is so.
func (m *Monitor) Problem() string { return m.checkNode().fullDetail() }

// verdict returns the first fault of the node itself among the checks, and why it makes no progress. An
// election alone makes no node unhealthy: if it takes too long, the state becomes outdated.
func verdict(checks []Check) (fault, stall string) {
	election := ""
	for _, c := range checks {
		switch {
		case c.OK:
		case c.Name == "initialized": // the cluster waits for an admin, and the node is healthy
		case c.Name == "node" || c.Name == "clock":
			fault = cmp.Or(fault, c.fullDetail())
		case c.Name == "disk":
			fault = cmp.Or(fault, "disk "+c.Detail)
		case c.Name == "leader" || c.Name == "leading":
			election = c.Detail
		case c.Leaderless: // this explains the others
			stall = c.fullDetail()
		default:
			stall = cmp.Or(stall, election, c.fullDetail())
		}
	}

	return fault, stall
}

// Report adds to the node's status why other nodes should not count on it.
func (m *Monitor) Report(s *clusterpb.StatusResponse) {
	checks := m.Ready()
	s.Fault, s.Stall = verdict(checks)
	if err := m.Applies.Stall(); err != nil && s.Fault == "" {
		s.Fault = err.Error()
	}

	s.Stopping = m.Stopping()
	if s.Stopping && s.Fault == "" {
		s.Fault = "it is being stopped"
	}
	s.DiskFull, _ = m.Disk.Fullness()
	s.CannotCall = slices.Sorted(maps.Keys(m.Reachability.Broken()))

	s.ClosedPorts = map[string]string{}
	for member, cause := range m.Ports.Closed() {
		s.ClosedPorts[string(member.ID)] = cause
	}

	speed := m.Writes.Speed()
	s.WriteMs = new(speed.Write.Milliseconds())
	s.SlowDisk = speed.IsSlow()

	// An idle disk cannot show that it has recovered, so slow writes of long ago must not keep the node
	// unhealthy.
	if speed.IsSlow() && speed.Write > tooSlow && m.Writes.wroteWithin(patience(m.Heartbeat)) {
		stall := "disk too slow: " + describeWrite(speed)
		if s.Stall != "" { // it may have another cause
			stall += "; " + s.Stall
		}
		s.Stall = stall
	}

	if i := slices.IndexFunc(checks, func(c Check) bool { return c.fullDetail() == s.Stall }); i >= 0 {
		s.CatchUp = checks[i].CatchUp
	}
}

// AvoidsLeadership reports whether another node should be elected if possible. A node that is
// not fit to lead leaves the election to others for a while.
func (m *Monitor) AvoidsLeadership() bool {
	if m.checkDisk().OK && !m.Stopping() && m.Dir.Stall() == nil && m.Applies.Stall() == nil && m.Clock.Wrong() == 0 {
		return false
	}
	return m.Reads.Silence() < patience(m.Heartbeat)
}

// patience is how long a healthy node may go without progress. It outlasts an election.
func patience(heartbeat time.Duration) time.Duration { return 3*heartbeat + time.Second }
