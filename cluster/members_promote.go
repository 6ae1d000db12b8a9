package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/peers"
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

// promoteNodes makes non-voters voters once they have caught up and are stable.
func (n *Node) promoteNodes(ctx context.Context) {
	var known map[raft.ServerID]applicant
	for members := range n.peers.Watch(ctx, promoteTick, n.wantsToVote) {
		now := map[raft.ServerID]applicant{}
		for _, m := range members {
			s := m.Server
			row, err := n.machine.Node(string(s.ID))
			if err != nil || row == nil {
				continue
			}
			a, ok := known[s.ID]
			if !ok || a.disk != row.DiskId {
				a = applicant{disk: row.DiskId, from: n.machine.Applied()}
			}
			if a.good++; n.fitToVote(m, a) != nil {
				a.good = 0
			}
			if a.good < promoteChecks {
				now[s.ID] = a
			} else if err := n.promote(ctx, s, a); err != nil {
				n.log.Warn("node not promoted to voter", "node", s.ID, "reason", err)
			} else {
				n.log.Info("node promoted to voter", "node", s.ID)
			}
		}
		known = now
	}
}

// wantsToVote reports whether a member is a non-voter that has not asked to stay one.
func (n *Node) wantsToVote(s raft.Server) bool {
	if s.Suffrage == raft.Voter {
		return false
	}
	row, err := n.machine.Node(string(s.ID))
	return err == nil && row != nil && !row.NonVoter && !row.Removed
}

// fitToVote returns an error if the node could not contribute to a majority.
func (n *Node) fitToVote(m peers.Member, a applicant) error {
	switch applied := n.machine.Applied(); {
	case m.Err != nil:
		return m.Err
	case m.Status.Disk != a.disk:
		return fmt.Errorf("%w: %s does not have the data directory with which it joined", ErrRefused, m.ID)
	case m.Problem() != nil:
		return fmt.Errorf("%w: %s: %v", ErrRefused, m.ID, m.Problem())
	case m.Status.Applied < a.from || m.Status.Applied+promoteLag < applied:
		return fmt.Errorf("%w: %s is at log index %d of %d", ErrRefused, m.ID, m.Status.Applied, applied)
	}
	return nil
}

// promote makes a node a voter if it still is a non-voter and fit to vote.
func (n *Node) promote(ctx context.Context, s raft.Server, a applicant) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()
	return n.changeMembers(ctx, func() (func(uint64) error, error) {
		servers, err := n.servers()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(servers, s) {
			return nil, fmt.Errorf("%w: %s was removed, or has another address", ErrUnknownNode, s.ID)
		}
		if err := n.fitToVote(n.peers.Ask(ctx, s), a); err != nil {
			return nil, err
		}
		return func(term uint64) error {
			return n.reconfigure(term, func() raft.IndexFuture { return n.raft.AddVoter(s.ID, s.Address, 0, changeTimeout) })
		}, nil
	})
}
