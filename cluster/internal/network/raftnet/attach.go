package raftnet

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
)

// Hooks is what the transport needs from the node.
type Hooks struct {
	// AvoidsLeadership reports whether another node should be elected if possible.
	AvoidsLeadership func() bool
	// KnowsCommitted reports whether this node leads in the term and knows all committed entries.
	KnowsCommitted func(term uint64) bool
	// Appended is called with each append of a leader, except heartbeats, before raft receives it.
	Appended func(*raft.AppendEntriesRequest)
	// Follower is called before each append. Its result is called with a committed index that
	// the follower holds.
	Follower func(id string) (holds func(index uint64))
	// State returns the last entry that the state machine has applied.
	State func() raftlog.Position
	// Forked is called if a leader lacks the applied entry at index. It must stop the node; see fork.go.
	Forked func(leaderID, leaderAddr string, index uint64)
}

// Attach connects the transport to the raft node that uses it. Until then, the transport corrects
// only what needs no knowledge of raft's state.
func (t *Transport) Attach(r *raft.Raft, log raft.LogStore, snaps *snapshots.Store, logger hclog.Logger, h Hooks) {
	n := node{r, log, &t.snapshot}
	t.idle.timeout.Store(int64(r.ReloadableConfig().HeartbeatTimeout))
	t.leads.Store(new(n.leads))
	t.raft.Store(r)
	t.logEnd.Store(new(n.logEnd))
	t.knowsCommitted.Store(&h.KnowsCommitted)
	t.servers.Store(new(n.servers))
	t.appended.Store(&h.Appended)
	t.follower.Store(&h.Follower)
	t.commit.Store(new(n.commitOfTerm))
	t.entry.Store(new(n.entry))
	t.committedUpTo.Store(new(func() uint64 { return n.committedUpTo(h.State()) }))
	t.unreachable.wanted.Store(new(n.replicatesTo))
	t.unreachable.setLogger(logger)
	t.votersID.Store(new(n.votersID))
	t.receiver.Store(newReceiver(snaps, r.AppliedIndex, logger))
	t.avoidsLeadership.Store(&h.AvoidsLeadership)
	t.forkHooks.Store(&h)
}

// node answers questions about raft's state.
type node struct {
	raft     *raft.Raft
	logs     raft.LogStore
	snapshot *atomic.Pointer[raftlog.Position] // end of the newest snapshot
}

// leads reports whether this node leads in the term.
func (n node) leads(term uint64) bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term
}

// servers returns the members in the latest configuration.
func (n node) servers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

// commitOfTerm returns the commit index if this node leads in the term, and 0 otherwise. It reads the index
// first and checks the term second, so the index cannot come from a later leader.
func (n node) commitOfTerm(term uint64) uint64 {
	if index := n.raft.CommitIndex(); n.leads(term) {
		return index
	}
	return 0
}

// entry returns an entry that raft has stored, or nil if it cannot be read. Raft finds out why
// when it needs the entry itself.
func (n node) entry(index uint64) *raft.Log {
	var e raft.Log
	if index > n.raft.LastIndex() || n.logs.GetLog(index, &e) != nil {
		return nil
	}
	return &e
}

// committedUpTo returns the highest log index that this node knows to be committed. Only committed entries are
// applied, so that is normally the last index that raft has applied. But raft forgets that index in a restart. The
// caller therefore passes in the position of the state machine's last applied entry, and the higher index counts.
//
// The state machine's position is ignored unless this node's log has an entry with that index and term, because the
// state machine's data may have been copied from a node with a different log.
func (n node) committedUpTo(state raftlog.Position) uint64 {
	known := n.raft.AppliedIndex()
	if last := n.entry(state.Index); last != nil && last.Term == state.Term {
		return max(known, state.Index)
	}
	return known
}

// replicatesTo reports whether this node leads in the term and the peer is a member.
func (n node) replicatesTo(id raft.ServerID, term uint64) bool {
	return n.leads(term) && slices.ContainsFunc(n.servers(), func(s raft.Server) bool { return s.ID == id })
}

// The following methods are for the node.

// BeginRound starts a read round; see readQuorum.
func (t *Transport) BeginRound() (round uint64) {
	round = t.quorum.begin()
	if servers := t.servers.Load(); servers != nil {
		t.pipelines.confirm((*servers)())
	}
	return round
}

// Distance returns the round trip in which this leader hears from a majority of the voters, or 0
// if no majority answers.
func (t *Transport) Distance() time.Duration {
	r := t.raft.Load()
	if r == nil {
		return 0
	}

	voters, answering := 0, make([]time.Duration, 0, 8)
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if !t.IsAway(s.ID, r.CurrentTerm()) {
			answering = append(answering, t.RoundTrips.To(s.ID)) // 0 for this node
		}
	}
	if len(answering) <= voters/2 {
		return 0
	}

	slices.Sort(answering)
	return answering[voters/2]
}

// AwaitRound returns true once a majority of the voters has confirmed the round in the term, and
// false if ctx ends.
func (t *Transport) AwaitRound(ctx context.Context, self raft.ServerID, servers []raft.Server, term, round uint64) bool {
	return t.quorum.await(ctx, self, servers, confirmation{term, round})
}

// FollowedUntil returns the latest time at which a majority of the voters is known to have
// followed this node in the term. No later leader has committed anything before that time.
func (t *Transport) FollowedUntil(self raft.ServerID, servers []raft.Server, term uint64) (_ time.Time, known bool) {
	return t.followed.until(servers, term, self)
}

// SendCommit sends the commit index to a peer that waits for an entry.
func (t *Transport) SendCommit(to raft.ServerID) { t.pipelines.tell(to) }

// IsAway reports whether the last call to the peer in the term got no answer.
func (t *Transport) IsAway(id raft.ServerID, term uint64) bool { return t.unreachable.has(id, term) }

// Wait returns when all calls in the background have ended, after Close.
func (t *Transport) Wait() { t.calls.Wait() }

// Mute stops all appends and heartbeats of the term. The followers then elect a new leader, and raft on this
// node steps down when its leader lease expires. Mute returns false if the term was already muted.
func (t *Transport) Mute(term uint64) bool { return t.muted.Swap(term) != term }
