package erasure

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// The nodes take turns without a coordinator. A node first claims the turn in its status, and then reads the status of
// the others. If another one has a claim too, the node withdraws its own, and tries again after a random pause. Of two
// nodes that claim at once, at least one sees the other's claim.
//
// Turns only protect the clients' latency. So a node ignores a member that does not answer, or that never finishes.

const (
	// The pause between two claims doubles from the first to the longest, and is drawn from zero to that.
	firstTurnPause   = 20 * time.Millisecond
	longestTurnPause = time.Second
	// maxTurnWait is much longer than all other members need for the largest state.
	maxTurnWait = 6 * time.Hour
)

// awaitTurn waits until no other member rewrites its state.
func (e *Eraser) awaitTurn(ctx context.Context) (release func(), err error) {
	e.setProblem(nil)
	began := e.cfg.Now()
	for pause := firstTurnPause; ctx.Err() == nil; pause = min(2*pause, longestTurnPause) {
		e.claimTurn(true)
		if !e.isTurnTaken(ctx) || e.since(began) >= maxTurnWait {
			return func() { e.claimTurn(false) }, nil
		}

		e.claimTurn(false)
		cancelable.Sleep(ctx, rand.N(pause))
	}
	return nil, context.Cause(ctx)
}

func (e *Eraser) claimTurn(claims bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hasTurn = claims
}

func (e *Eraser) isTurnTaken(ctx context.Context) bool {
	members, _ := e.cfg.Peers.Poll(ctx, peers.All) // it fails only while the node closes
	return slices.ContainsFunc(members, func(m peers.Member) bool {
		return m.ID != e.cfg.Self && m.Status.GetReport().GetErasure().GetHasTurn()
	})
}
