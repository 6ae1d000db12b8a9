package transfer

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/raftnet"
)

// Raft chooses the target of a transfer by its log, even if it is unreachable. A transfer to a voter whose
// replication is backing off fails, and the next one can leave raft stuck (see leadership.StuckAfter). So the
// leader probes the voters first.

// successor returns the target of a transfer: the voter named by to or, if to is "", the one with the
// longest log. It must be healthy. If the leader is stopping (leaves), a voter with a full disk is the last resort.
func (m *Mover) successor(ctx context.Context, to string, leaves bool) (raft.Server, error) {
	if leader := m.cfg.Router.Current(); leader.ID == m.cfg.Node { // stop probing when leadership ends
		bound, cancel := leader.Bind(ctx)
		defer cancel()
		ctx = bound
	}
	servers, err := m.cfg.Peers.Servers(peers.All)
	if err != nil {
		return raft.Server{}, failure.FromRaft(err)
	}
	var voters []raft.Server
	known := false
	for _, s := range servers {
		known = known || string(s.ID) == to
		if s.Suffrage == raft.Voter && string(s.ID) != m.cfg.Node && (to == "" || string(s.ID) == to) {
			voters = append(voters, s)
		}
	}
	switch {
	case len(voters) > 0:
	case to == "":
		return raft.Server{}, ErrOnlyVoter
	case known:
		return raft.Server{}, fmt.Errorf("%w: %s is a non-voter", failure.ErrRefused, to)
	default:
		return raft.Server{}, fmt.Errorf("%w: %s", failure.ErrUnknownNode, to)
	}
	var found []candidate
	for _, member := range m.cfg.Peers.AskAll(ctx, voters) {
		c := candidate{member, cmp.Or(member.Err, member.Unreplicated)}
		if c.obstacle == nil && !leaves { // it does not matter if raft gets stuck on a node that stops
			c.obstacle = m.checkLastTransfer(member.ID)
		}
		found = append(found, c)
	}
	return choose(found, leaves)
}

// candidate is a voter that may lead next.
type candidate struct {
	peers.Member
	obstacle error // why no transfer to it may begin, even if it is healthy
}

// choose returns the healthy candidate with the longest log.
func choose(found []candidate, leaves bool) (raft.Server, error) {
	var best, full *candidate
	var reasons []string
	for i := range found {
		c := &found[i]
		switch {
		case c.obstacle != nil:
			reasons = append(reasons, fmt.Sprintf("%s: %v", c.ID, c.obstacle))
		case c.Problem() == nil:
			best = longer(best, c)
		default:
			reasons = append(reasons, fmt.Sprintf("%s: %v", c.ID, c.Problem()))
			if c.Status.DiskFull != "" {
				full = longer(full, c)
			}
		}
	}
	if best == nil && leaves {
		best = full
	}
	if best == nil {
		return raft.Server{}, fmt.Errorf("%w: no voter can take leadership over (%s)", failure.ErrRefused, strings.Join(reasons, "; "))
	}
	return best.Server, nil
}

func longer(a, b *candidate) *candidate {
	if a != nil && a.Status.LastLog >= b.Status.LastLog {
		return a
	}
	return b
}

// transferAgain is the wait after a failed transfer before the next one to the same node. Raft must have
// tried to replicate to that node by then, which its backoff delays by up to 10.24 s. Otherwise the flag
// "transfer in progress" could stay set (see leadership.StuckAfter).
const transferAgain = raftnet.Timeout + 11*time.Second

// checkLastTransfer returns an error if a transfer to the node has failed within transferAgain.
func (m *Mover) checkLastTransfer(id raft.ServerID) error {
	if at, failed := m.failedTransfers.Load(id); failed {
		if since := time.Since(at.(time.Time)); since < transferAgain {
			return fmt.Errorf("the last transfer failed %s ago; another one is safe after %s", since.Round(time.Second), transferAgain)
		}
	}
	return nil
}
