package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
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
	tick := time.NewTicker(promoteTick)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		servers, err := n.servers()
		if err != nil {
			continue
		}
		now := map[raft.ServerID]applicant{}
		for _, s := range servers {
			if s.Suffrage == raft.Voter {
				continue
			}
			row, err := n.machine.Node(string(s.ID))
			if err != nil || row == nil || row.NonVoter || row.Removed {
				continue
			}
			a, ok := known[s.ID]
			if !ok || a.disk != row.DiskId {
				a = applicant{disk: row.DiskId, from: n.machine.Applied()}
			}
			if a.good++; n.fitToVote(ctx, s, a) != nil {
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

// fitToVote returns an error if the node could not contribute to a majority.
func (n *Node) fitToVote(ctx context.Context, s raft.Server, a applicant) error {
	status, err := n.memberStatus(ctx, s)
	switch applied := n.machine.Applied(); {
	case err != nil:
		return err
	case status.Disk != a.disk:
		return fmt.Errorf("%w: %s does not have the data directory with which it joined", ErrRefused, s.ID)
	case status.Fault != "":
		return fmt.Errorf("%w: %s: %s", ErrRefused, s.ID, status.Fault)
	case status.Applied < a.from || status.Applied+promoteLag < applied:
		return fmt.Errorf("%w: %s is at log index %d of %d", ErrRefused, s.ID, status.Applied, applied)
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
		if err := n.fitToVote(ctx, s, a); err != nil {
			return nil, err
		}
		return func(term uint64) error {
			return n.reconfigure(term, func() raft.IndexFuture { return n.raft.AddVoter(s.ID, s.Address, 0, changeTimeout) })
		}, nil
	})
}
