package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Raft chooses the target of a transfer by its log, even if it is unreachable. A transfer to a voter whose
// replication is backing off fails, and the next one can leave raft stuck (see leadership.StuckAfter). So the
// leader probes the voters first.

var errOnlyVoter = fmt.Errorf("%w: there is no other voter", ErrRefused)

// successor returns the target of a transfer: the voter named by to or, if to is "", the healthy voter
// with the longest log. If the leader is stopping (leaves), a voter with a full disk is the last resort.
func (n *Node) successor(ctx context.Context, to string, leaves bool) (raft.Server, error) {
	if leader := n.leader.Current(); leader.ID == n.cfg.NodeID { // stop probing when leadership ends
		bound, cancel := leader.Bind(ctx)
		defer cancel()
		ctx = bound
	}
	servers, err := n.servers()
	if err != nil {
		return raft.Server{}, failure.FromRaft(err)
	}
	var voters []raft.Server
	known := false
	for _, s := range servers {
		known = known || string(s.ID) == to
		if s.Suffrage == raft.Voter && string(s.ID) != n.cfg.NodeID && (to == "" || string(s.ID) == to) {
			voters = append(voters, s)
		}
	}
	switch {
	case len(voters) > 0:
	case to == "":
		return raft.Server{}, errOnlyVoter
	case known:
		return raft.Server{}, fmt.Errorf("%w: %s is a non-voter", ErrRefused, to)
	default:
		return raft.Server{}, fmt.Errorf("%w: %s", ErrUnknownNode, to)
	}
	found := make([]candidate, len(voters))
	var asked sync.WaitGroup
	for i, s := range voters {
		asked.Go(func() { found[i] = n.candidate(ctx, s, leaves) })
	}
	asked.Wait()
	return choose(found, to != "", leaves)
}

// candidate is a voter that may lead next, with its status.
type candidate struct {
	raft.Server
	status *clusterpb.StatusResponse
	err    error // why it cannot lead
}

func (n *Node) candidate(ctx context.Context, s raft.Server, leaves bool) candidate {
	m := n.peers.Ask(ctx, s)
	c := candidate{s, m.Status, cmp.Or(m.Err, m.Unreplicated)}
	if c.err == nil && !leaves { // it does not matter if raft gets stuck on a node that stops
		c.err = n.mayTransferTo(s.ID)
	}
	return c
}

// choose returns the healthy candidate with the longest log. A candidate that an admin has named need not
// be healthy.
func choose(found []candidate, named, leaves bool) (raft.Server, error) {
	var best, full *candidate
	var reasons []string
	for i := range found {
		c := &found[i]
		switch {
		case c.err != nil:
			reasons = append(reasons, fmt.Sprintf("%s: %v", c.ID, c.err))
		case named || c.status.Fault == "":
			best = longer(best, c)
		default:
			reasons = append(reasons, fmt.Sprintf("%s: %s", c.ID, c.status.Fault))
			if c.status.DiskFull != "" {
				full = longer(full, c)
			}
		}
	}
	if best == nil && leaves {
		best = full
	}
	if best == nil {
		return raft.Server{}, fmt.Errorf("%w: no voter can take leadership over (%s)", ErrRefused, strings.Join(reasons, "; "))
	}
	return best.Server, nil
}

func longer(a, b *candidate) *candidate {
	if a != nil && a.status.LastLog >= b.status.LastLog {
		return a
	}
	return b
}
