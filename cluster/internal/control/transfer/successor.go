package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// This file chooses the voter that takes over in a leadership transfer. Raft on its own would choose the voter with
// the longest log, even if that voter is unreachable. So the leader first asks the voters for their status.
//
// A bad choice is costly. If raft recently failed to replicate to the chosen voter, and is still waiting to retry,
// the transfer fails. A second transfer can then leave raft stuck until a restart (see leadership.StuckAfter).

// occasion is why leadership moves. It decides who may lead if no voter is healthy.
type occasion int

const (
	planned occasion = iota // nobody
	sick                    // a voter without a fault of its own, because the leader may be why it makes no progress
	leaving                 // that, or else one with a full disk
)

// A planned transfer gives a voter that has just returned successorWait to catch up.
const (
	successorWait = time.Second
	successorPoll = 50 * time.Millisecond
)

// successor returns the target of a transfer: the voter with the given id, or the best voter if the id is "".
func (m *Mover) successor(ctx context.Context, to string, why occasion) (raft.Server, error) {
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
	known, votes := false, false
	for _, s := range servers {
		known = known || string(s.ID) == to
		if s.Suffrage == raft.Voter && string(s.ID) != m.cfg.Node {
			voters, votes = append(voters, s), votes || to == "" || string(s.ID) == to
		}
	}

	switch {
	case votes:
	case to == "":
		return raft.Server{}, ErrOnlyVoter
	case known:
		return raft.Server{}, fmt.Errorf("%w: %s is a non-voter", failure.ErrRefused, to)
	default:
		return raft.Server{}, fmt.Errorf("%w: %s", failure.ErrUnknownNode, to)
	}

	for start := time.Now(); ; cancelable.Sleep(ctx, successorPoll) {
		found := slices.DeleteFunc(m.candidates(ctx, voters, why), func(c candidate) bool {
			return to != "" && string(c.ID) != to
		})
		chosen, err := choose(found, why)
		catchesUp := slices.ContainsFunc(found, func(c candidate) bool { return c.obstacle == nil && c.Fault() == nil })
		if err == nil || !catchesUp || time.Since(start) >= successorWait {
			return chosen, err
		}
	}
}

func (m *Mover) candidates(ctx context.Context, voters []raft.Server, why occasion) (found []candidate) {
	members := m.cfg.Peers.AskAll(ctx, voters)
	for _, member := range members {
		c := candidate{member, cmp.Or(member.Err, member.Unreplicated)}
		if c.obstacle == nil && why != leaving { // it does not matter if raft gets stuck on a node that stops
			c.obstacle = m.checkLastTransfer(member.ID)
		}
		for _, other := range members {
			if c.Problem() == nil && other.Err == nil && member.IsCutFrom(other) {
				c.Status.Stall = fmt.Sprintf("calls between it and %s fail", other.ID)
			}
		}
		found = append(found, c)
	}

	return found
}

// candidate is a voter that may lead next.
type candidate struct {
	peers.Member
	obstacle error // why no transfer to it may begin, even if it is healthy
}

// choose returns the best healthy candidate.
func choose(found []candidate, why occasion) (raft.Server, error) {
	var best, sound, full *candidate
	var reasons []string
	for i := range found {
		c := &found[i]
		switch {
		case c.obstacle != nil:
			reasons = append(reasons, fmt.Sprintf("%s: %v", c.ID, c.obstacle))
		case c.Problem() == nil:
			best = better(best, c)
		default:
			reasons = append(reasons, fmt.Sprintf("%s: %v", c.ID, c.Problem()))
			if c.Fault() == nil && why != planned {
				sound = better(sound, c)
			}
			if c.Status.DiskFull != "" && why == leaving {
				full = better(full, c)
			}
		}
	}

	best = cmp.Or(best, sound, full)
	if best == nil {
		return raft.Server{}, fmt.Errorf("%w: no voter can take leadership over (%s)", failure.ErrRefused, strings.Join(reasons, "; "))
	}
	return best.Server, nil
}

// better prefers a node whose disk is not slow, and then the longer log. a may be nil.
func better(a, b *candidate) *candidate {
	switch {
	case a == nil:
		return b
	case a.Status.SlowDisk != b.Status.SlowDisk:
		if a.Status.SlowDisk {
			return b
		}
		return a
	case a.Status.LastLog < b.Status.LastLog:
		return b
	}
	return a
}

// transferAgain is how long the leader waits after a failed leadership transfer before it tries the same node
// again. After a failure, raft may pause its replication to that node for up to 10.24 s. A second transfer during
// that pause can trigger a bug in raft, which then answers "leadership transfer in progress" until a restart (see
// leadership.StuckAfter).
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
