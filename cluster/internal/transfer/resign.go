package transfer

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
)

// A leader whose state machine hangs keeps sending heartbeats, so nobody replaces it. It cannot transfer
// leadership either: that needs raft's main loop, which may be waiting for the state machine. So it stops its
// heartbeats, and the others elect a leader.

const (
	// A leader may be stuck for the longer of these two.
	resignAfter      = 5 * time.Second
	resignHeartbeats = 4 // heartbeat timeouts

	resignPoll = time.Second
)

// ResignWhenStuck ends each term in which this node leads but does not serve in time, or stops applying entries. It
// returns when ctx ends.
func (m *Mover) ResignWhenStuck(ctx context.Context) {
	patience := max(resignAfter, resignHeartbeats*m.cfg.Raft.ReloadableConfig().HeartbeatTimeout)
	var stuckIn, resignedIn uint64 // terms
	var since time.Time
	for range pace.Ticks(ctx, resignPoll) {
		switch term := m.cfg.Raft.CurrentTerm(); {
		case term == resignedIn || !m.isStuck(term):
			stuckIn = 0
		case term != stuckIn:
			stuckIn, since = term, time.Now()
		case time.Since(since) >= patience && m.isReplaceable(ctx) && m.isStuck(term): // asking takes time
			resignedIn = term
			m.cfg.Transport.Mute(term)
			m.cfg.Term.Resign(term)
		}
	}
}

func (m *Mover) isStuck(term uint64) bool {
	return m.cfg.Term.IsElected(term) && (!m.cfg.Term.ServesIn(term) || m.cfg.Applies.Stall() != nil)
}

func (m *Mover) isReplaceable(ctx context.Context) bool {
	voters, err := m.cfg.Peers.Poll(ctx, peers.IsVoter)
	return err == nil && canReplace(m.cfg.Node, voters)
}

// canReplace reports whether another leader would do better. That takes healthy voters that have applied as much as
// the leader, and form a majority with it. If the majority needs a voter that lags, each election would only restart
// the snapshot for that voter.
func canReplace(leader string, voters []peers.Member) bool {
	var applied uint64
	for _, v := range voters {
		if string(v.ID) == leader {
			applied = v.Status.Applied
		}
	}
	fit := 0
	for _, v := range voters {
		if string(v.ID) != leader && v.Problem() == nil && v.Status.Applied >= applied {
			fit++
		}
	}
	return fit > 0 && fit+1 > len(voters)/2
}
