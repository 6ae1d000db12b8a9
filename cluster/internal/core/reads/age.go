package reads

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
)

// The age of a follower's state is the time since it was last known to contain every committed
// entry. The last contact with the leader is no measure of that: heartbeats carry no commit
// index, and committed entries may not be applied yet. A read index would be exact, but costs a
// round trip.
//
// So a follower uses the commit index in appends, which the leader sends regularly even without
// writes. The leader marks an append as partial if its index may not cover all committed
// entries. Take two consecutive appends A and B that are not partial. The leader reads the
// commit index for B after the follower has received A. Once the follower has applied that
// index, it has everything that was committed when A arrived. Neither a slow network nor a
// paused process can make the age too low. Nor can a leader that was deposed without knowing
// it: B is partial unless a majority has followed the leader since A arrived.

// freshness tracks the age of a follower's state.
type freshness struct {
	start     time.Time    // when the node started
	currentAt atomic.Int64 // when the state was last known to be current, in monotonic nanoseconds since start

	mu           sync.Mutex
	term         uint64
	lastAppend   time.Time // when the last append of the term arrived, not counting partial ones
	pendingIndex uint64    // a commit index that is not applied yet, or 0
	pendingAt    time.Time // becomes currentAt once pendingIndex is applied
}

// advance records that the state has everything that was committed at the given time. It never
// moves back.
func (f *freshness) advance(at time.Time) {
	now := int64(at.Sub(f.start))
	for last := f.currentAt.Load(); last < now && !f.currentAt.CompareAndSwap(last, now); last = f.currentAt.Load() {
	}
}

func (f *freshness) age() time.Duration {
	return time.Since(f.start) - time.Duration(f.currentAt.Load())
}

// observe updates the age from an append that arrives at now. applied reports whether the state
// includes a log index.
func (f *freshness) observe(req *raft.AppendEntriesRequest, now time.Time, applied func(index uint64) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if req.Term < f.term {
		return // raft refuses it
	}

	if req.Term > f.term {
		f.term = req.Term
		f.lastAppend = time.Time{}
		f.pendingIndex = 0
	}

	if f.pendingIndex != 0 && applied(f.pendingIndex) {
		f.advance(f.pendingAt)
		f.pendingIndex = 0
	}
	if raftnet.IsPartial(req) {
		return
	}

	previous := f.lastAppend
	f.lastAppend = now
	if f.pendingIndex != 0 || previous.IsZero() || req.LeaderCommitIndex == 0 {
		return
	}

	if applied(req.LeaderCommitIndex) {
		f.advance(previous)
	} else {
		f.pendingIndex, f.pendingAt = req.LeaderCommitIndex, previous
	}
}

// ObserveAppend must be called with each append before raft receives it.
func (r *Reader) ObserveAppend(req *raft.AppendEntriesRequest) {
	if req.Term >= r.cfg.Raft.CurrentTerm() {
		r.fresh.observe(req, time.Now(), r.hasApplied)
	}
}

// hasApplied reports whether the state machine has applied all commands up to index.
func (r *Reader) hasApplied(index uint64) bool {
	if r.cfg.Raft.AppliedIndex() < index {
		return false
	}
	command, err := r.lastCommand(index) // raft's index includes entries that are only queued for the state machine
	return err == nil && r.cfg.Machine.Applied() >= command
}

// StepDown sets the age when this node stops serving as the leader of a term. The lease does
// not limit that age: a leader notices the end of its term late if its disk hangs, it is
// paused, or old answers arrive.
func (r *Reader) StepDown(term uint64) {
	servers := r.cfg.Raft.GetConfiguration().Configuration().Servers
	if until, known := r.cfg.Transport.FollowedUntil(raft.ServerID(r.cfg.Node), servers, term); known {
		r.fresh.advance(until)
	}
}

// Age returns how far this node's state may lag: it has every change that was acknowledged more
// than age ago. leading reports whether this node is the leader. Age does not allocate, because
// every redirect calls it.
func (r *Reader) Age() (age time.Duration, leading bool) {
	if r.cfg.Leadership.Serves() {
		return 0, true
	}
	return r.fresh.age(), false
}

// Silence returns the time since this node last heard from the leader, or 0 if it leads.
func (r *Reader) Silence() time.Duration {
	if r.cfg.Leadership.Serves() {
		return 0
	}
	last := r.cfg.Raft.LastContact()
	if last.IsZero() {
		last = r.cfg.Started
	}
	return time.Since(last)
}
