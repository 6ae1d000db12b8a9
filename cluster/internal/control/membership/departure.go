package membership

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

const (
	removalTimeout = 8 * time.Second // how long a member that has drained its requests waits for its removal
	leavePoll      = 50 * time.Millisecond
)

// Departure is a member's side of its own removal.
//
// A node acknowledges a write only after it has applied it, and a removed node receives no more
// entries. Its requests in flight would never finish. So the leader first asks the member to
// drain its requests, and removes it when it is done, or after a timeout.
type Departure struct {
	self   string
	router *forward.Router
	leave  func()
	log    hclog.Logger

	drained chan struct{} // closed when no request is left
	once    sync.Once
}

// NewDeparture returns the Departure of a node. leave makes the process drain its requests and
// call AwaitRemoval; it is nil if the process has no requests to drain.
func NewDeparture(self string, router *forward.Router, leave func(), log hclog.Logger) *Departure {
	return &Departure{self: self, router: router, leave: leave, log: log, drained: make(chan struct{})}
}

// Drain handles the leader's request. It answers once no request is left here.
func (d *Departure) Drain(ctx context.Context, from mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
	if leader := d.router.Current().ID; r.Id != d.self || from.NodeID != leader {
		return nil, fmt.Errorf("%w: %s asks %s to leave, the leader is %q", failure.ErrRefused, from.NodeID, r.Id, leader)
	}
	if d.leave == nil {
		return &clusterpb.RemoveResponse{}, nil
	}

	d.log.Info("leaving the cluster")
	d.leave()
	select {
	case <-d.drained:
		return &clusterpb.RemoveResponse{}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AwaitRemoval reports that the requests are drained. It then calls removed until that returns
// an error, or until the removal has timed out.
func (d *Departure) AwaitRemoval(ctx context.Context, removed func() error) error {
	d.once.Do(func() { close(d.drained) })
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for await.Sleep(ctx, leavePoll); ctx.Err() == nil; await.Sleep(ctx, leavePoll) {
		if err := removed(); err != nil {
			return err
		}
	}
	return nil
}
