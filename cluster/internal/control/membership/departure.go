package membership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// This file lets a member finish its requests before it is removed. A node acknowledges a write only after it has
// applied that write, and a removed node receives no more log entries. So the node's requests in flight would never
// finish. The leader therefore first asks the member to drain its requests, and removes the member afterwards.
//
// While the member drains, it answers the leader every few seconds. So the leader can tell a busy member, which is
// worth a long wait, from a dead one.
const (
	// leaveTimeout is how long the leader waits for a member that is silent, or refuses.
	leaveTimeout = 3 * time.Second
	// busyAfter is when a member answers that it is still draining. That must reach the leader
	// within leaveTimeout.
	busyAfter = 2 * time.Second
	// drainTimeout is how long the leader waits for a busy member. A front end gives its requests
	// 10 s, and its last visits 2 s.
	drainTimeout = 12 * time.Second
	// removalTimeout is how long a member that has drained its requests waits for its removal.
	removalTimeout = 8 * time.Second

	leavePoll = 50 * time.Millisecond
)

// awaitDrained asks a member to drain its requests, and returns nil once it has.
func (m *Manager) awaitDrained(ctx context.Context, member raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()

	for start := time.Now(); ; cancelable.Sleep(ctx, leavePoll) {
		err := m.askToLeave(ctx, member)
		switch {
		case errors.Is(err, failure.ErrBusy):
			// It is draining.
		case errors.Is(err, failure.ErrRefused) && time.Since(start) < leaveTimeout:
			// It only learns that this node leads after it has stored the new term. A leader that
			// has handed over for its own removal is often still doing that.
		default:
			return err
		}
	}
}

// askToLeave makes one call of a member's Drain.
func (m *Manager) askToLeave(ctx context.Context, member raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()

	target := peers.Target(member)
	m.cfg.Client.ResetBackoff(target) // it may have just restarted

	request := &clusterpb.RemoveRequest{Id: string(member.ID)}
	return peers.Call(ctx, m.cfg.Client, target, peers.MethodLeave, request, &clusterpb.RemoveResponse{})
}

// Departure is a member's side of its own removal.
type Departure struct {
	self   string
	router *forward.Router
	leave  func()
	log    hclog.Logger

	drained chan struct{} // closed when no request is left
	begin   sync.Once
	end     sync.Once
}

// NewDeparture returns the Departure of a node. leave makes the process drain its requests and
// call AwaitRemoval; it is nil if the process has no requests to drain.
func NewDeparture(self string, router *forward.Router, leave func(), log hclog.Logger) *Departure {
	return &Departure{self: self, router: router, leave: leave, log: log, drained: make(chan struct{})}
}

// Drain handles the leader's request. It returns nil once no request is left here, or ErrBusy if
// the leader should ask again.
func (d *Departure) Drain(ctx context.Context, from mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
	if d.leave == nil {
		return &clusterpb.RemoveResponse{}, nil
	}
	if leader := d.router.Current().ID; r.Id != d.self || from.NodeID != leader {
		return nil, fmt.Errorf("%w: %s asks %s to leave, the leader is %q", failure.ErrRefused, from.NodeID, r.Id, leader)
	}

	d.begin.Do(func() {
		d.log.Info("leaving the cluster")
		d.leave()
	})

	select {
	case <-d.drained:
		return &clusterpb.RemoveResponse{}, nil
	case <-time.After(busyAfter):
		return nil, fmt.Errorf("%w: %s is still answering requests", failure.ErrBusy, d.self)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AwaitRemoval reports that the requests are drained. It then polls the given function until the function returns an
// error, or until the removal has timed out.
func (d *Departure) AwaitRemoval(ctx context.Context, removed func() error) error {
	d.end.Do(func() { close(d.drained) })
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for cancelable.Sleep(ctx, leavePoll); ctx.Err() == nil; cancelable.Sleep(ctx, leavePoll) {
		if err := removed(); err != nil {
			return err
		}
	}
	return nil
}
