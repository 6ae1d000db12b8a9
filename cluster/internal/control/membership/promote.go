package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// promoteTick is how often the leader checks whether non-voters have caught up. A node is
// promoted after promoteChecks successful checks in a row.
const (
	promoteTick    = 300 * time.Millisecond
	promoteChecks  = 3
	promoteLag     = 1000 // log entries
	promoteTimeout = 10 * time.Second
)

// applicant is a non-voter that may become a voter.
type applicant struct {
	disk string
	from uint64 // index that it must have applied; its own addition is before it
	good int    // number of successful checks in a row
}

// Promote turns non-voters into voters once they have caught up and stay healthy.
//
// A node has caught up if it is at most promoteLag entries behind the leader. Promote asks the non-voters one by
// one, and makes that comparison as soon as a node answers. If Promote collected all answers first, a busy leader
// would move on while it waits for the slowest answer. The earlier answers would then be outdated, and a node that
// has caught up would seem to lag.
//
// A node that knows that its clock is wrong is not promoted until the clock is corrected. But a node knows that
// only if a majority of the voters agrees on another time. While a voter is down, there may be no such majority, so
// a node with a wrong clock may be promoted.
func (m *Manager) Promote(ctx context.Context) {
	var known map[raft.ServerID]applicant
	for range pace.Ticks(ctx, promoteTick) {
		servers, _ := m.cfg.Peers.Servers(m.wantsToVote) // none if the node is stopping
		now := map[raft.ServerID]applicant{}
		for _, s := range servers {
			row, err := m.cfg.Machine.Node(string(s.ID))
			if err != nil || row == nil {
				continue
			}

			a, ok := known[s.ID]
			if !ok || a.disk != row.DiskId {
				a = applicant{disk: row.DiskId, from: m.cfg.Machine.Applied()}
			}

			a.good++
			if m.checkFitToVote(m.cfg.Peers.Ask(ctx, s), a) != nil {
				a.good = 0
			}

			if a.good < promoteChecks {
				now[s.ID] = a
			} else if err := m.promote(ctx, s, a); err != nil {
				m.cfg.Log.Warn("node not promoted to voter", "node", s.ID, "reason", err)
			} else {
				m.cfg.Log.Info("node promoted to voter", "node", s.ID)
			}
		}

		known = now
	}
}

// wantsToVote reports whether a member is a non-voter that has not asked to stay one.
func (m *Manager) wantsToVote(s raft.Server) bool {
	if s.Suffrage == raft.Voter {
		return false
	}
	row, err := m.cfg.Machine.Node(string(s.ID))
	return err == nil && row != nil && !row.NonVoter && !row.Removed
}

// checkFitToVote returns an error if the node could not contribute to a majority.
func (m *Manager) checkFitToVote(member peers.Member, a applicant) error {
	switch applied := m.cfg.Machine.Applied(); {
	case member.Err != nil:
		return member.Err
	case member.Status.Disk != a.disk:
		return fmt.Errorf("%w: %s does not have the data directory with which it joined", failure.ErrRefused, member.ID)
	case member.Problem() != nil:
		return fmt.Errorf("%w: %s: %v", failure.ErrRefused, member.ID, member.Problem())
	case member.Status.Applied < a.from || member.Status.Applied+promoteLag < applied:
		return fmt.Errorf("%w: %s is at log index %d of %d", failure.ErrRefused, member.ID, member.Status.Applied, applied)
	}
	return nil
}

// promote makes a node a voter if it still is a non-voter and fit to vote.
func (m *Manager) promote(ctx context.Context, s raft.Server, a applicant) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()

	return m.changeAlone(ctx, func() (func(uint64) error, error) {
		servers, err := m.cfg.Peers.Servers(peers.All)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(servers, s) {
			return nil, fmt.Errorf("%w: %s was removed, or has another address", failure.ErrUnknownNode, s.ID)
		}
		if err := m.checkFitToVote(m.cfg.Peers.Ask(ctx, s), a); err != nil {
			return nil, err
		}

		return func(term uint64) error {
			return m.reconfigure(term, func() raft.IndexFuture {
				return m.cfg.Raft.AddVoter(s.ID, s.Address, 0, changeTimeout)
			})
		}, nil
	})
}
