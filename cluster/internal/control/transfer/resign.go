package transfer

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// This file makes a sick leader resign, for example if its disk hangs. Such a leader keeps sending heartbeats, so
// the followers never start an election. Raft's leadership transfer does not help either, because it needs the log
// and raft's main loop, which may be what hangs. So the leader stops its heartbeats, and asks a voter to start an
// election. Afterwards, the former leader gives the unissued keys in its buffer back to the cluster, through the
// new leader.
//
// With the default timeouts, a sick leader pauses writes for the following times:
//
//   - 2.5 s plus the election, if its disk is slow, and a majority has disks that are ten times as fast.
//   - 6 s if a write to its log hangs, because the leader steps down after 5 s.
//   - 6 to 10 s if it stops applying log entries, or cannot replicate them to a majority.
//   - 5 to 10 s if a majority of the voters cannot forward requests to it, over either new or existing connections.
//     In this case, writes that clients send directly to the leader do not pause.

const (
	// A leader may be stuck for the longer of these two, and slow for half as long.
	resignAfter      = 5 * time.Second
	resignHeartbeats = 4 // heartbeat timeouts

	resignPoll = 500 * time.Millisecond
	muchFaster = 10 // how many times as fast as the leader's disk those of its successors must be
)

// symptoms is what ResignWhenSick remembers of a term.
type symptoms struct {
	term    uint64
	unstuck time.Time // when the leader was last not stuck
	outrun  bool      // at the last poll, its disk was slow and the others were much faster
}

// ResignWhenSick ends each term in which other voters would lead much better than this node. It
// returns when ctx ends.
func (m *Mover) ResignWhenSick(ctx context.Context) {
	patience := max(resignAfter, resignHeartbeats*m.cfg.Raft.ReloadableConfig().HeartbeatTimeout)
	var seen symptoms
	var nextTransfer time.Time

	for range pace.Ticks(ctx, resignPoll) {
		term := m.cfg.Raft.CurrentTerm()
		if !m.cfg.Leadership.IsElected(term) || m.cfg.Leadership.HasResigned(term) {
			continue
		}
		if term != seen.term {
			seen = symptoms{term: term, unstuck: time.Now()}
		}

		why, voters := m.diagnose(ctx, &seen, patience)
		switch {
		case why != nil && knowLaterTerm(voters, term):
			// Raft has not noticed that it was replaced. Another election would depose the new
			// leader.
			_ = m.resign(ctx, term, why, raft.Server{})
		case why != nil:
			// Without a successor, or if this fails, the followers notice the silence.
			_ = m.resign(ctx, term, why, m.longestLog(voters))
		case m.cfg.Health.Reachability.Uncallable() && time.Now().After(nextTransfer):
			m.leaveUncallable(ctx, term)
			nextTransfer = time.Now().Add(patience)
		}
	}
}

// diagnose returns why the leader should resign and the voters that could replace it, or nil.
func (m *Mover) diagnose(ctx context.Context, seen *symptoms, patience time.Duration) (*leadership.Reason, []peers.Member) {
	if !m.isStuck(seen.term) {
		seen.unstuck = time.Now()
	}
	wasOutrun := seen.outrun
	seen.outrun = false

	isSlow := m.cfg.Health.Writes.Speed().IsSlow()
	if !isSlow && time.Since(seen.unstuck) < patience && m.cfg.Health.CommitStall() < patience {
		return nil, nil
	}

	// Asking the voters takes time, so each symptom is checked afterwards.
	voters := m.voters(ctx)
	speed := m.cfg.Health.Writes.Speed()
	seen.outrun = speed.IsSlow() && m.areFaster(voters)
	overdue := patience + 3*slowestWrite(voters) // a new leader needs that many writes before it serves

	switch {
	case time.Since(seen.unstuck) >= overdue && m.isStuck(seen.term) && canReplace(m.cfg.Node, voters):
		return leadership.Stuck, voters
	case seen.outrun && wasOutrun && speed.SlowFor >= patience/2: // disks that share a slow spell do not recover at the same instant
		return leadership.SlowDisk, voters
	case m.cfg.Health.CommitStall() >= overdue && m.othersSuffice(voters, m.hasLog):
		return leadership.Undelivered, voters
	}
	return nil, nil
}

// resign ends the term without waiting for this node's disk, and returns nil once the successor
// leads.
func (m *Mover) resign(ctx context.Context, term uint64, why *leadership.Reason, successor raft.Server) error {
	if !m.cfg.Leadership.IsElected(term) || !m.cfg.Transport.Mute(term) {
		return fsm.ErrOutcomeUnknown
	}
	m.cfg.Leadership.Resign(term, why)

	if successor.ID == "" || m.cfg.Transport.HandOver(successor) != nil {
		return fsm.ErrOutcomeUnknown
	}

	ctx, cancel := context.WithTimeout(ctx, resignAfter)
	defer cancel()
	for ; ctx.Err() == nil; cancelable.Sleep(ctx, successorPoll) {
		status := m.cfg.Peers.Ask(ctx, successor).Status // this node's raft learns it late
		if status.GetLeading() && status.GetTerm() > term {
			return nil
		}
	}
	return fsm.ErrOutcomeUnknown
}

func knowLaterTerm(voters []peers.Member, term uint64) bool {
	return slices.ContainsFunc(voters, func(v peers.Member) bool { return v.Status.GetTerm() > term })
}

// longestLog returns the voter that is most likely to win an election: no voter with a longer log
// would vote for another one.
func (m *Mover) longestLog(voters []peers.Member) raft.Server {
	var best *peers.Member
	for _, v := range voters {
		if !m.isAble(v) || slices.ContainsFunc(voters, m.isAbleButCutFrom(v)) {
			continue
		}
		if best == nil ||
			v.Status.LastLog > best.Status.LastLog ||
			v.Status.LastLog == best.Status.LastLog && best.Status.SlowDisk {
			best = &v
		}
	}

	if best == nil {
		return raft.Server{}
	}
	return best.Server
}

func (m *Mover) isAbleButCutFrom(v peers.Member) func(peers.Member) bool {
	return func(other peers.Member) bool { return m.isAble(other) && other.IsCutFrom(v) }
}

// isAble reports whether a voter other than this node could lead.
func (m *Mover) isAble(v peers.Member) bool {
	return string(v.ID) != m.cfg.Node && v.Fault() == nil && !m.cfg.Transport.SendsSnapshot(v.ID)
}

func (m *Mover) isStuck(term uint64) bool {
	return !m.cfg.Leadership.ServesIn(term) || m.cfg.Health.Applies.Stall() != nil
}

func (m *Mover) voters(ctx context.Context) []peers.Member {
	voters, _ := m.cfg.Peers.Poll(ctx, peers.IsVoter) // none if the node is stopping
	return voters
}

// slowestWrite returns the longest time that a voter without a fault has taken for its latest
// write.
func slowestWrite(voters []peers.Member) time.Duration {
	var slowest time.Duration
	for _, v := range voters {
		if v.Fault() == nil {
			slowest = max(slowest, v.WriteTime())
		}
	}
	return slowest
}

// canReplace reports whether electing another leader would help a cluster whose leader is stuck. It counts the
// healthy followers that have applied as many entries as the leader. There must be at least one, and together with
// the leader they must form a majority. For example, a cluster of five voters needs two such followers.
//
// With fewer such followers, any majority includes a follower that lags or is faulty, so the next leader would be
// stuck too. An election could even do harm: if that follower is receiving a snapshot, the new leader would have to
// send the snapshot again from the start.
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

// othersSuffice reports whether a majority can elect a leader and commit without this node:
// healthy voters that are fit, and can call each other.
func (m *Mover) othersSuffice(voters []peers.Member, fit func(peers.Member) bool) bool {
	var able []peers.Member
	for _, v := range voters {
		if m.isAble(v) && fit(v) && !slices.ContainsFunc(able, v.IsCutFrom) {
			able = append(able, v)
		}
	}
	return len(able) > len(voters)/2
}

// hasLog reports whether a voter lacks no more of the log than may have been in flight.
func (m *Mover) hasLog(v peers.Member) bool {
	return v.Status.LastLog+2*pace.MaxOverlap >= m.cfg.Raft.CommitIndex()
}

// areFaster reports whether this node's latest write is slow, and a majority would be much
// faster without it.
func (m *Mover) areFaster(voters []peers.Member) bool {
	own := m.cfg.Health.Writes.Speed().Write

	return own >= health.SlowWrite && m.othersSuffice(voters, func(v peers.Member) bool {
		return m.hasLog(v) && v.WriteTime() < health.SlowWrite && muchFaster*v.WriteTime() <= own
	})
}

// othersAreFaster is areFaster, but asks the voters only if necessary.
func (m *Mover) othersAreFaster(ctx context.Context) bool {
	return m.cfg.Health.Writes.Speed().Write >= health.SlowWrite && m.areFaster(m.voters(ctx))
}

// leaveUncallable transfers leadership because the followers cannot forward requests. The log
// still works, and the next leader cannot reach this node, so the keys go back first.
func (m *Mover) leaveUncallable(ctx context.Context, term uint64) {
	if !m.othersSuffice(m.voters(ctx), func(v peers.Member) bool {
		return slices.Contains(v.Status.CannotCall, m.cfg.Node)
	}) {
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
