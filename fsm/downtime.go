package fsm

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/core/downtime"
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Package downtime explains when the cluster is paused, and why.

const (
	// UsualMaxDowntime is the default of --max-downtime.
	UsualMaxDowntime = downtime.Usual
	// NoMaxDowntime is pb.NewLeader.MaxDowntime of a leader that never pauses the cluster.
	NoMaxDowntime = downtime.Never
	// RollbackAdvice tells an admin how to go on after disks were put back.
	RollbackAdvice = downtime.RollbackAdvice
)

// KeepAliveAfter returns how long a leader with this pb.NewLeader.MaxDowntime may write no entry.
func KeepAliveAfter(maxDowntime int64) time.Duration { return downtime.KeepAliveAfter(maxDowntime) }

// Pause returns the long downtime after which small key spaces and redemptions wait for an admin, or nil. The caller
// must not modify it.
func (m *Machine) Pause() *pb.Pause { return m.published.Load().pause }

// PauseOf is Pause if that concerns a key space, and otherwise nil. last is the row of its last tier.
func (m *Machine) PauseOf(last *pb.Keyspace) *pb.Pause {
	if !keytable.IsPausable(last) {
		return nil
	}
	return m.Pause()
}

// ExplainPause says since when the cluster was down, and how an admin ends the pause.
func ExplainPause(pause *pb.Pause) string { return downtime.Explain(pause) }

// StampTerm returns the term of the last entry with a time that this process has applied, or 0.
func (m *Machine) StampTerm() uint64 { return m.stampTerm.Load() }

// stamp records the time of the current entry, if it has one.
func (m *Machine) stamp(leader *pb.NewLeader) {
	downtime.Stamp(&m.tx, leader)
	if m.tx.Time != 0 {
		m.stampTerm.Store(m.tx.Term)
	}
}

// keepAlive counts an empty entry. A comparison of two logs leaves such entries out, because their
// number only says how long a cluster was idle.
func (m *Machine) keepAlive() *pb.Result {
	if m.tx.Alone {
		m.tx.State.EmptyEntries++
	}
	return &pb.Result{}
}

// resumeCluster ends the pause. It ends no suspension of a disaster.
func (m *Machine) resumeCluster(op *pb.ResumeCluster) *pb.Result {
	if op.RolledBack && !m.tx.Alone {
		return refusal.New(pb.Code_INVALID, "a rollback needs a log entry of its own")
	}

	result := &pb.Result{}
	if downtime.End(&m.tx) {
		result.Count = 1
	}
	if op.RolledBack {
		result.Restored = m.continueAfterLoss(&pb.RecoverCluster{
			Disaster:  true,
			Grow:      true,
			AutoFloor: op.Floor == 0,
			Floor:     op.Floor,
			Floors:    op.Floors,
			Jumps:     op.Jumps,
		})
	}
	return result
}
