package membership

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	deadTick    = 5 * time.Second  // between two probes
	deadVoters  = 3                // the fewest voters that remain
	deadTimeout = 15 * time.Second // of one removal
)

// RemoveDead removes members that have been unreachable for the given duration, one member at a time.
//
// RemoveDead does not measure the time with a clock, but adds deadTick for each unanswered poll. So only the time
// in which this leader was really polling counts. Otherwise a leader that was just elected, or whose process was
// paused, could remove a healthy member.
func (m *Manager) RemoveDead(ctx context.Context, after time.Duration) {
	missed := map[raft.ServerID]time.Duration{}
	cancelable.Sleep(ctx, deadTick) // each probe stands for the time before it
	for members := range m.cfg.Peers.Watch(ctx, deadTick) {
		voters := 0
		for _, member := range members {
			if member.Suffrage == raft.Voter {
				voters++
			}
		}

		removed := false
		for _, member := range members {
			s := member.Server
			if member.Err == nil {
				delete(missed, s.ID)
				continue
			}

			missed[s.ID] += deadTick
			if missed[s.ID] < after || removed || s.Suffrage == raft.Voter && voters <= deadVoters {
				continue
			}
			if err := m.removeOneDead(ctx, s); err != nil {
				m.cfg.Log.Warn("a dead node is not removed", "node", s.ID, "silent", missed[s.ID], "reason", err)
				continue
			}

			m.cfg.Log.Warn("a dead node was removed", "node", s.ID, "silent", missed[s.ID])
			m.deadRemoved.Add(1)
			delete(missed, s.ID)
			removed = true
		}
	}
}

// DeadRemoved returns how many members RemoveDead has removed.
func (m *Manager) DeadRemoved() uint64 { return m.deadRemoved.Load() }

func (m *Manager) removeOneDead(ctx context.Context, s raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, deadTimeout)
	defer cancel()
	return m.remove(ctx, removal{id: string(s.ID), dead: true})
}

// checkDead returns an error if the member answers again, or if too few voters would remain because
// another one was removed in the meantime.
func (m *Manager) checkDead(ctx context.Context, s raft.Server, left int) error {
	if s.Suffrage == raft.Voter && left < deadVoters {
		return fmt.Errorf("%w: %d voters would remain", failure.ErrRefused, left)
	}
	if m.cfg.Peers.Ask(ctx, s).Err == nil {
		return fmt.Errorf("%w: %s answers again", failure.ErrRefused, s.ID)
	}
	return nil
}
