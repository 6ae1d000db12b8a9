package membership

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// removal specifies a node to remove, and the conditions.
type removal struct {
	id    string
	admin bool   // an admin asks for it
	force bool   // even if no healthy majority is left
	disk  string // if set, do nothing unless the node has this data directory
	dead  bool   // only if the node does not answer, and at least deadVoters voters remain
	stray bool   // only if the node is not a member
}

// Remove removes a node for an admin. With force, it does so even if no healthy majority remains.
func (m *Manager) Remove(ctx context.Context, id string, force bool) error {
	row, err := m.cfg.Machine.Node(id)
	if err != nil {
		return err
	}
	wasMember := row != nil && !row.Removed

	err = m.remove(ctx, removal{id: id, admin: true, force: force})
	if wasMember && errors.Is(err, failure.ErrUnknownNode) {
		// A drain can outlast a client's attempt. Its retry then waits for that same removal.
		return nil
	}
	return err
}

// remove removes a node from the cluster. It refuses if no healthy majority would remain, unless the removal is
// forced.
//
// The leader does not remove itself. Instead, it transfers leadership and returns ErrNotLeader, so that the caller
// retries at the new leader.
func (m *Manager) remove(ctx context.Context, r removal) error {
	itself := false
	err := m.changeAlone(ctx, func() (func(uint64) error, error) {
		row, err := m.cfg.Machine.Node(r.id)
		if err != nil || r.disk != "" && (row == nil || row.Removed || row.DiskId != r.disk) {
			return nil, err
		}

		member, err := m.checkRemoval(ctx, r)
		if err != nil {
			return nil, err
		}
		if member == nil && (row == nil || row.Removed) && !(r.admin && m.barsRemoved() && row != nil && !row.Barred) {
			return nil, fmt.Errorf("%w: %s", failure.ErrUnknownNode, r.id)
		}

		itself = r.id == m.cfg.Self
		if itself {
			return nil, nil
		}

		return func(term uint64) error { return m.removeMember(term, r, member) }, nil
	})
	if err != nil || !itself {
		return err
	}
	if err := m.cfg.Transfers.To(ctx, ""); err != nil {
		return err
	}

	return failure.ErrNotLeader
}

// checkRemoval returns the member, nil if there is none, and an error if its removal would harm
// the cluster.
func (m *Manager) checkRemoval(ctx context.Context, r removal) (member *raft.Server, err error) {
	servers, err := m.cfg.Peers.Servers(peers.All)
	if err != nil {
		return nil, err
	}

	var left []raft.Server // voters
	for _, s := range servers {
		if s.ID == raft.ServerID(r.id) {
			member = &s
		} else if s.Suffrage == raft.Voter {
			left = append(left, s)
		}
	}

	if member == nil {
		return nil, nil
	}
	if r.stray {
		return nil, fmt.Errorf("%w: %s has joined meanwhile", failure.ErrRefused, r.id)
	}

	if r.dead {
		if err := m.checkDead(ctx, *member, len(left)); err != nil {
			return nil, err
		}
	}
	return member, m.checkMajority(ctx, r, left)
}

// removeMember removes the member, if there is one, and then its row. If it fails in between, the
// next removal or RemoveStrays completes it.
func (m *Manager) removeMember(term uint64, r removal, member *raft.Server) error {
	if member != nil {
		if err := m.awaitDrained(m.ctx, *member); err != nil {
			m.cfg.Log.Info("a member is removed without having ended its requests", "node", member.ID, "reason", err)
		}

		err := m.reconfigure(term, func() raft.IndexFuture {
			return m.cfg.Raft.RemoveServer(member.ID, 0, changeTimeout)
		})
		if err != nil {
			return err
		}
	}

	op := &pb.RemoveNode{Id: r.id, Barred: r.admin && m.barsRemoved()}
	_, err := m.cfg.Proposer.SubmitOwn(m.ctx, &pb.Command{Op: &pb.Command_RemoveNode{RemoveNode: op}})
	switch {
	case err == nil, errors.Is(err, fsm.ErrNodeNotFound): // it never registered
		m.cfg.Log.Info("node removed", "node", r.id, "force", r.force)
		return nil
	case member != nil:
		return fmt.Errorf("%w: %s is no longer a member, but this is not recorded yet: %v", fsm.ErrOutcomeUnknown, r.id, err)
	}

	return err
}

// checkMajority returns an error if no voter, or no majority of healthy voters, would remain
// after a removal.
func (m *Manager) checkMajority(ctx context.Context, r removal, left []raft.Server) error {
	if len(left) == 0 {
		return fmt.Errorf("%w: %s is the last voter", failure.ErrRefused, r.id)
	}
	if r.force {
		return nil
	}

	members := make([]peers.Member, len(left))
	var asked sync.WaitGroup
	for i, s := range left {
		asked.Go(func() { members[i] = m.awaitLevel(ctx, s) })
	}

	asked.Wait()
	var sick []string
	for i, problem := range peers.Problems(members, m.cfg.Self) {
		// The data directory of a member that rejoins is gone already. Two damaged voters must not
		// prevent each other's repair.
		if r.disk != "" && errors.Is(problem, peers.ErrDamaged) {
			problem = nil
		}

		// This leader can go on with its existing connections, but the next leader needs new connections.
		closed := members[i].ClosedPort(members, peers.All)
		if problem == nil && closed != "" && r.id == m.cfg.Self {
			problem = errors.New(closed)
		}

		if problem != nil {
			sick = append(sick, fmt.Sprintf("%s: %v", left[i].ID, problem))
		}
	}

	if len(left)-len(sick) < len(left)/2+1 {
		return fmt.Errorf("%w: %d voters would remain, %d of them unhealthy (%s): without %s there is no healthy majority, and writes would wait; repair or remove the unhealthy nodes first, or use force",
			failure.ErrRefused, len(left), len(sick), strings.Join(sick, "; "), r.id)
	}
	return nil
}

// A healthy voter has stored all committed entries within storeWithin. It is asked every storeTick.
const (
	storeWithin = time.Second
	storeTick   = 100 * time.Millisecond
)

// awaitLevel asks a voter for its status, and gives it a moment to catch up. It does not wait
// for the voter to notice that it lags: the very next write may need it.
func (m *Manager) awaitLevel(ctx context.Context, s raft.Server) peers.Member {
	committed := m.cfg.Raft.CommitIndex()
	for start := time.Now(); ; cancelable.Sleep(ctx, storeTick) {
		member := m.cfg.Peers.Ask(ctx, s)
		if member.Err == nil && member.Unreplicated == nil && member.Status.LastLog < committed {
			member.Unreplicated = fmt.Errorf("its log is at index %d of %d", member.Status.LastLog, committed)
		}
		if member.Problem() == nil || member.Fault() != nil || ctx.Err() != nil || time.Since(start) >= storeWithin {
			return member
		}
	}
}
