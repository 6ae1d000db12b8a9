package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/raftnet"
)

// The age of an answer is the time since this node's state was last known to be current. Contact with
// the leader does not tell: heartbeats carry no commit index, and committed entries may not be applied
// yet. A read index would tell, but costs a round trip.
//
// Appends carry the commit index, and the leader sends several per second even if nobody writes. It
// marks those that may not cover all committed entries as partial. For each of the others, it reads the
// index after this node has received the previous one. So a state that has reached this index was current
// when the previous append arrived, however slow the network is and however long this process was paused.

// freshness is the age of this node's state while it follows.
type freshness struct {
	start time.Time    // of the node
	asOf  atomic.Int64 // nanoseconds from start, by a clock that nobody sets

	mu       sync.Mutex
	term     uint64
	previous time.Time // arrival of the last append of the term that was not partial
	awaited  uint64    // commit index that the state has yet to reach; 0: none
	since    time.Time // the state is as of then once it does
}

// set notes that the state is at least as new as then.
func (f *freshness) set(at time.Time) {
	now := int64(at.Sub(f.start))
	for last := f.asOf.Load(); last < now && !f.asOf.CompareAndSwap(last, now); last = f.asOf.Load() {
	}
}

func (f *freshness) age() time.Duration {
	return time.Since(f.start) - time.Duration(f.asOf.Load())
}

// told takes notice of an append. reached tells whether the state goes as far as a commit
// index.
func (f *freshness) told(r *raft.AppendEntriesRequest, now time.Time, reached func(index uint64) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Term < f.term {
		return // raft refuses it
	}
	if r.Term > f.term {
		f.term, f.previous, f.awaited = r.Term, time.Time{}, 0
	}
	if f.awaited != 0 && reached(f.awaited) {
		f.set(f.since)
		f.awaited = 0
	}
	if raftnet.IsPartial(r) {
		return
	}
	since := f.previous
	f.previous = now
	if f.awaited != 0 || since.IsZero() || r.LeaderCommitIndex == 0 {
		return
	}
	if reached(r.LeaderCommitIndex) {
		f.set(since)
	} else {
		f.awaited, f.since = r.LeaderCommitIndex, since
	}
}

// KnowsCommitted: a leader knows all that is committed once it has committed an entry of
// its own.
func (n *Node) knowsCommitted(term uint64) bool { return n.lead.ready.Load() == term }

// toldCommitted takes notice of a leader's append before raft gets it.
func (n *Node) toldCommitted(r *raft.AppendEntriesRequest) {
	if r.Term >= n.raft.CurrentTerm() {
		n.fresh.told(r, time.Now(), n.goesAsFarAs)
	}
}

func (n *Node) goesAsFarAs(index uint64) bool {
	if n.raft.AppliedIndex() < index {
		return false
	}
	command, err := n.lastCommand(index) // raft has handed it over, which is not to say that it is applied
	return err == nil && n.machine.Applied() >= command
}

// ledUntilNow: the state of a leader that is deposed was confirmed within its lease, or
// before its process stood still.
func (n *Node) ledUntilNow() { n.fresh.set(time.Now().Add(-max(n.lease(), n.leader.seen()))) }

// freshAtStart: the state is as old as its last entry, by the clocks.
func (n *Node) freshAtStart() {
	n.fresh.start = n.started
	if clock := n.clock(); !clock.Cluster.IsZero() {
		n.fresh.asOf.Store(-int64(max(0, clock.Nodes.Sub(clock.Cluster))))
	}
}

// Age is for how long this node's state may have been out of date: a change that was
// acknowledged longer ago is in it. leading means that it is the leader's own. It allocates
// nothing: each redirect asks.
func (n *Node) Age() (age time.Duration, leading bool) {
	if n.lead.ready.Load() != 0 {
		return 0, true
	}
	return n.fresh.age(), false
}

// silence is how long ago this node heard from the leader; 0 if it leads.
func (n *Node) silence() time.Duration {
	if n.lead.ready.Load() != 0 {
		return 0
	}
	last := n.raft.LastContact()
	if last.IsZero() {
		last = n.started
	}
	return time.Since(last)
}
