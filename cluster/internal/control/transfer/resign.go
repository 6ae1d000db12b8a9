package transfer

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm"
)

// A sick leader keeps sending heartbeats, so nobody replaces it. It cannot transfer leadership either: that needs its
// log and raft's main loop, which may be what hangs. So it stops its heartbeats, and the others elect a leader. Like
// any deposed leader, it then returns its keys through the new one.

const (
	// A leader may be stuck for the longer of these two, and slow for half as long.
	resignAfter      = 5 * time.Second
	resignHeartbeats = 4 // heartbeat timeouts

	resignPoll = 500 * time.Millisecond
	muchFaster = 10 // how many times as fast as the leader's disk those of its successors must be
)

// ResignWhenSick ends each term in which other voters would lead much better than this node. It returns when ctx ends.
func (m *Mover) ResignWhenSick(ctx context.Context) {
	patience := max(resignAfter, resignHeartbeats*m.cfg.Raft.ReloadableConfig().HeartbeatTimeout)
	var seen uint64       // the last term in which this node led
	var healthy time.Time // when it was last not stuck
	var retry time.Time   // of a transfer
	for range pace.Ticks(ctx, resignPoll) {
		term := m.cfg.Raft.CurrentTerm()
		if !m.cfg.Leadership.IsElected(term) || m.cfg.Leadership.HasResigned(term) {
			continue
		}
		if term != seen || !m.isStuck(term) {
			seen, healthy = term, time.Now()
		}
		_, slowFor := m.cfg.Health.Writes.Speed()
		switch { // asking the voters takes time, so each symptom is checked again
		case time.Since(healthy) >= patience && canReplace(m.cfg.Node, m.voters(ctx)) && m.isStuck(term):
			m.resign(term, leadership.Stuck)
		case slowFor >= patience/2 && m.othersAreFaster(ctx):
			if hurry := m.hurry.Swap(nil); hurry != nil { // that transfer resigns, in favour of its successor
				(*hurry)(errTooSlow)
			} else {
				m.resign(term, leadership.SlowDisk)
			}
		case m.cfg.Health.CommitStall() >= patience && m.othersSuffice(m.voters(ctx), hasLog(m.cfg.Raft.CommitIndex())) && m.cfg.Health.CommitStall() >= patience:
			m.resign(term, leadership.Undelivered)
		case m.cfg.Health.Links.Uncallable() && time.Now().After(retry):
			m.leaveUncallable(ctx, term)
			retry = time.Now().Add(patience)
		}
	}
}

func (m *Mover) resign(term uint64, why *leadership.Reason) {
	if m.cfg.Leadership.IsElected(term) {
		m.cfg.Transport.Mute(term)
		m.cfg.Leadership.Resign(term, why)
	}
}

func (m *Mover) isStuck(term uint64) bool {
	return !m.cfg.Leadership.ServesIn(term) || m.cfg.Health.Applies.Stall() != nil
}

func (m *Mover) voters(ctx context.Context) []peers.Member {
	voters, _ := m.cfg.Peers.Poll(ctx, peers.IsVoter) // none if the node is stopping
	return voters
}

// canReplace reports whether another leader would do better than a stuck one. That takes healthy voters that have
// applied as much as the leader, and form a majority with it. If the majority needs a voter that lags, each election
// would only restart the snapshot for that voter.
func canReplace(leader string, voters []peers.Member) bool {
	var applied uint64
	for _, v := range voters {
		if string(v.ID) == leader {
			applied = v.Status.Applied
		}
	}
	fit := 0
	for _, v := range voters {
		if string(v.ID) != leader && v.Fault() == nil && v.Status.Applied >= applied {
			fit++
		}
	}
	return fit > 0 && fit+1 > len(voters)/2
}

// othersSuffice reports whether a majority can elect a leader and commit without this node: healthy voters that are
// fit, and can call each other.
func (m *Mover) othersSuffice(voters []peers.Member, fit func(peers.Member) bool) bool {
	var able []peers.Member
	for _, v := range voters {
		if string(v.ID) != m.cfg.Node && v.Fault() == nil && fit(v) && !m.cfg.Transport.SendsSnapshot(v.ID) && !slices.ContainsFunc(able, v.IsCutFrom) {
			able = append(able, v)
		}
	}
	return len(able) > len(voters)/2
}

// hasLog selects the voters that lack no more of the log than may have been in flight, and do not wait for their disks.
func hasLog(index uint64) func(peers.Member) bool {
	return func(v peers.Member) bool {
		return v.Status.LastLog+2*pace.MaxOverlap >= index && v.Status.GetWriteMs() < health.SlowWrite.Milliseconds()
	}
}

// othersAreFaster reports whether this node's disk is slow, and a majority would be much faster without it.
func (m *Mover) othersAreFaster(ctx context.Context) bool {
	if own, _ := m.cfg.Health.Writes.Speed(); own < health.SlowWrite {
		return false
	}
	level, voters := hasLog(m.cfg.Raft.CommitIndex()), m.voters(ctx)
	own, _ := m.cfg.Health.Writes.Speed()
	return own >= health.SlowWrite && m.othersSuffice(voters, func(v peers.Member) bool {
		return level(v) && v.Status.WriteMs != nil && muchFaster*v.Status.GetWriteMs() <= own.Milliseconds() // older builds do not say
	})
}

// leaveUncallable transfers leadership because the followers cannot forward requests. The log still works, and the
// next leader cannot reach this node, so the keys go back first.
func (m *Mover) leaveUncallable(ctx context.Context, term uint64) {
	if !m.othersSuffice(m.voters(ctx), func(v peers.Member) bool { return slices.Contains(v.Status.CannotCall, m.cfg.Node) }) {
		return
	}
	m.cfg.Log.Error("the other voters cannot call this leader, so it hands over; check the firewall and --cluster-advertise")
	to, err := m.successor(ctx, "", sick)
	if err == nil {
		err = m.move(ctx, term, to)
	}
	if err != nil {
		m.cfg.Log.Warn("the leadership transfer failed", "reason", err)
	}
}

// resignFor is a transfer that does not wait for this node's disk.
func (m *Mover) resignFor(ctx context.Context, term uint64, to raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, resignAfter)
	defer cancel()
	m.resign(term, leadership.SlowDisk)
	if m.cfg.Transport.HandOver(to) != nil {
		return fsm.ErrOutcomeUnknown
	}
	for ; ctx.Err() == nil; await.Sleep(ctx, successorPoll) {
		if s := m.cfg.Peers.Ask(ctx, to).Status; s.GetLeading() && s.GetTerm() > term { // this node's raft learns it late
			return nil
		}
	}
	return fsm.ErrOutcomeUnknown
}
