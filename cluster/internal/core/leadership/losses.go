package leadership

import (
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// Reason is why a leader became a follower.
type Reason struct {
	label  string // for the metric; several reasons may share one
	detail string // for the operator who reads the log
}

// The reasons for which raft steps down.
var (
	byTransfer = &Reason{label: "transfer"}
	byNoQuorum = &Reason{
		label:  "no_quorum",
		detail: "no majority answered within --heartbeat: the other nodes are down, cut off or slow, or this one was paused",
	}
	byLogWrite = &Reason{
		label:  "log_write",
		detail: "this node could not write to its raft log; check its disk",
	}
	byHigherTerm = &Reason{
		label:  "higher_term",
		detail: "another node started an election, usually because this node's heartbeats were late",
	}
)

// The reasons to resign.
var (
	Stuck = &Reason{
		label:  "stalled",
		detail: "this node did not apply its log in time, and left leadership to a healthy one; check its disk",
	}
	SlowDisk = &Reason{
		label:  byLogWrite.label,
		detail: "this node writes its raft log much more slowly than the other voters; check its disk",
	}
	Undelivered = &Reason{
		label:  Stuck.label,
		detail: "this node's entries did not reach the other voters; check its network and the MTU",
	}
)

// losses counts and logs every loss of leadership with its reason, even if this node wins the next election.
// Raft reports a loss without saying why. So code that sees a loss coming, such as a transfer, stores the
// reason in nextReason beforehand.
type losses struct {
	log        hclog.Logger
	counts     *prometheus.CounterVec
	nextReason atomic.Pointer[Reason] // nil means byHigherTerm, which nobody foresees
	isStopping atomic.Bool            // see ExpectStop
}

func newLosses(log hclog.Logger) *losses {
	counts := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kgs_leadership_lost_total",
		Help: "Times this node stopped leading, even if it won the next election: planned (transfer), or because of no_quorum, log_write, stalled or higher_term.",
	}, []string{"reason"})

	// Each series starts at 0, so that its first increase is visible.
	for _, reason := range []*Reason{byTransfer, byNoQuorum, byLogWrite, Stuck, byHigherTerm} {
		counts.WithLabelValues(reason.label)
	}
	return &losses{log: log, counts: counts}
}

// record counts and logs a loss of leadership, and clears the stored reason. If nobody has stored
// a reason, it assumes that another node started an election.
func (l *losses) record() {
	reason := l.nextReason.Swap(nil)
	if reason == nil {
		reason = byHigherTerm
	}

	l.counts.WithLabelValues(reason.label).Inc()
	if reason == byTransfer {
		l.log.Info("leadership lost", "reason", reason.label)
	} else {
		l.log.Warn("leadership lost", "reason", reason.label, "detail", reason.detail)
	}
}

// expectNoQuorum blames the next loss on a missing majority, unless a fault is already known.
// After Resign, for example, the lost quorum is only a consequence.
func (l *losses) expectNoQuorum() {
	reason := l.nextReason.Load()
	if reason == nil || reason == byTransfer {
		l.nextReason.Store(byNoQuorum)
	}
}

// raftLogger is raft's logger. Raft reveals why it steps down only in a log message, just before it
// does. TestLostLeadershipIsExplained fails if these messages change.
type raftLogger struct {
	hclog.Logger
	losses *losses
}

// Warn passes raft's warning on, and notes if it announces a lost quorum or an election.
func (l raftLogger) Warn(msg string, args ...any) {
	switch msg {
	case "failed to contact quorum of nodes, stepping down":
		l.losses.expectNoQuorum()
	case "heartbeat timeout reached, starting election":
		l.logMissedLeader(args)
	}
	l.Logger.Warn(msg, args...)
}

// logMissedLeader tells the operator whose heartbeats have stopped. args are those of raft's
// warning, and end with the leader's id.
func (l raftLogger) logMissedLeader(args []any) {
	if len(args) == 0 {
		return
	}

	// Do not warn on a node that has just started and never had a leader, or on a node that is stopping:
	// the whole cluster may be stopping.
	leader := args[len(args)-1]
	if leader != raft.ServerID("") && !l.losses.isStopping.Load() {
		l.losses.log.Warn("no heartbeat from the leader: starting an election", "leader", leader)
	}
}

// Error passes raft's error on, and notes if it reports a failed write to the log. Raft then
// steps down, so that is the reason for the next loss.
func (l raftLogger) Error(msg string, args ...any) {
	if msg == "failed to commit logs" {
		l.losses.nextReason.Store(byLogWrite)
	}
	l.Logger.Error(msg, args...)
}

// Collector returns the metric that counts losses of leadership by reason.
func (l *Leadership) Collector() prometheus.Collector { return l.losses.counts }

// ExpectStop says that this node is stopping, so that it no longer warns of a missing leader.
func (l *Leadership) ExpectStop() { l.losses.isStopping.Store(true) }

// ExpectTransfer makes the next loss of leadership count as planned. If the transfer fails, the
// caller undoes that by calling failed.
func (l *Leadership) ExpectTransfer() (failed func()) {
	l.losses.nextReason.CompareAndSwap(nil, byTransfer)
	return func() { l.losses.nextReason.CompareAndSwap(byTransfer, nil) }
}
