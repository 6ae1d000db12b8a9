package leadership

import (
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// Reason is why a leader became a follower.
type Reason struct{ label, detail string }

var (
	byTransfer   = &Reason{label: "transfer"}
	byNoQuorum   = &Reason{"no_quorum", "no majority answered within --heartbeat: the other nodes are down, cut off or slow, or this one was paused"}
	byLogWrite   = &Reason{"log_write", "this node could not write to its raft log; check its disk"}
	byHigherTerm = &Reason{"higher_term", "another node started an election, usually because this node's heartbeats were late"}
)

// The reasons to resign.
var (
	Stuck       = &Reason{"stalled", "this node did not apply its log in time, and left leadership to a healthy one; check its disk"}
	SlowDisk    = &Reason{byLogWrite.label, "this node writes its raft log much more slowly than the other voters; check its disk"}
	Undelivered = &Reason{Stuck.label, "this node's entries did not reach the other voters; check its network and the MTU"}
)

// losses counts and explains each loss of leadership, even if the same node wins the next election.
type losses struct {
	log     hclog.Logger
	counts  *prometheus.CounterVec
	pending atomic.Pointer[Reason] // the reason for the next loss; nil means byHigherTerm
}

func newLosses(log hclog.Logger) *losses {
	s := &losses{log: log, counts: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kgs_leadership_lost_total",
		Help: "Times this node stopped leading, even if it won the next election: planned (transfer), or because of no_quorum, log_write, stalled or higher_term.",
	}, []string{"reason"})}
	for _, why := range []*Reason{byTransfer, byNoQuorum, byLogWrite, Stuck, byHigherTerm} {
		s.counts.WithLabelValues(why.label)
	}
	return s
}

// record counts and logs a loss of leadership.
func (s *losses) record() {
	why := s.pending.Swap(nil)
	if why == nil {
		why = byHigherTerm
	}
	s.counts.WithLabelValues(why.label).Inc()
	if why == byTransfer {
		s.log.Info("leadership lost", "reason", why.label)
	} else {
		s.log.Warn("leadership lost", "reason", why.label, "detail", why.detail)
	}
}

// raftLogger is raft's logger. Raft reveals why it steps down only in a log message, just before it
// does. TestLostLeadershipIsExplained fails if these messages change.
type raftLogger struct {
	hclog.Logger
	losses *losses
}

func (l raftLogger) Warn(msg string, args ...any) {
	switch msg {
	case "failed to contact quorum of nodes, stepping down":
		if why := l.losses.pending.Load(); why == nil || why == byTransfer { // after Resign, the lost quorum is only a consequence
			l.losses.pending.Store(byNoQuorum)
		}
	case "heartbeat timeout reached, starting election":
		if len(args) > 0 && args[len(args)-1] != raft.ServerID("") { // at its start, a node has no leader to miss
			l.losses.log.Warn("no heartbeat from the leader: starting an election", "leader", args[len(args)-1])
		}
	}
	l.Logger.Warn(msg, args...)
}

func (l raftLogger) Error(msg string, args ...any) {
	if msg == "failed to commit logs" {
		l.losses.pending.Store(byLogWrite)
	}
	l.Logger.Error(msg, args...)
}

// Collector returns the metric that counts losses of leadership by reason.
func (l *Leadership) Collector() prometheus.Collector { return l.losses.counts }

// ExpectTransfer makes the next loss of leadership count as planned, unless the caller calls
// failed first.
func (l *Leadership) ExpectTransfer() (failed func()) {
	l.losses.pending.CompareAndSwap(nil, byTransfer)
	return func() { l.losses.pending.CompareAndSwap(byTransfer, nil) }
}
