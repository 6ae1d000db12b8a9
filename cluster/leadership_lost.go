package cluster

import (
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// stepDownReason is why a leader became a follower.
type stepDownReason struct{ label, detail string }

var (
	byTransfer   = &stepDownReason{label: "transfer"}
	byNoQuorum   = &stepDownReason{"no_quorum", "no majority answered within --heartbeat: the other nodes are down, cut off or slow, or this one was paused"}
	byLogWrite   = &stepDownReason{"log_write", "this node could not write to its raft log; check its disk"}
	byHigherTerm = &stepDownReason{"higher_term", "another node started an election, usually because this node's heartbeats were late"}
)

// stepDowns counts and explains each loss of leadership, even if the same node wins the next election.
type stepDowns struct {
	log     hclog.Logger
	counts  *prometheus.CounterVec
	pending atomic.Pointer[stepDownReason] // for the next loss; nil means byHigherTerm
}

func newStepDowns(log hclog.Logger) *stepDowns {
	s := &stepDowns{log: log, counts: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kgs_leadership_lost_total",
		Help: "Times this node stopped leading, even if it won the next election: planned (transfer), or because of no_quorum, log_write or higher_term.",
	}, []string{"reason"})}
	for _, reason := range []*stepDownReason{byTransfer, byNoQuorum, byLogWrite, byHigherTerm} {
		s.counts.WithLabelValues(reason.label)
	}
	return s
}

// record counts and logs a loss of leadership.
func (s *stepDowns) record() {
	reason := s.pending.Swap(nil)
	if reason == nil {
		reason = byHigherTerm
	}
	s.counts.WithLabelValues(reason.label).Inc()
	if reason == byTransfer {
		s.log.Info("leadership lost", "reason", reason.label)
	} else {
		s.log.Warn("leadership lost", "reason", reason.label, "detail", reason.detail)
	}
}

// stepDownLogger is raft's logger. Raft reveals why it steps down only in a log message, just before it
// does. TestLostLeadershipIsExplained fails if these messages change.
type stepDownLogger struct {
	hclog.Logger
	stepDowns *stepDowns
}

func (l stepDownLogger) Warn(msg string, args ...any) {
	switch msg {
	case "failed to contact quorum of nodes, stepping down":
		l.stepDowns.pending.Store(byNoQuorum)
	case "heartbeat timeout reached, starting election":
		if len(args) > 0 && args[len(args)-1] != raft.ServerID("") { // at its start, a node has no leader to miss
			l.stepDowns.log.Warn("no heartbeat from the leader: starting an election", "leader", args[len(args)-1])
		}
	}
	l.Logger.Warn(msg, args...)
}

func (l stepDownLogger) Error(msg string, args ...any) {
	if msg == "failed to commit logs" {
		l.stepDowns.pending.Store(byLogWrite)
	}
	l.Logger.Error(msg, args...)
}
