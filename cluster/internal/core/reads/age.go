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
// So a follower uses the commit index in appends (raft's AppendEntries requests), which the
// leader sends regularly even without writes. The leader marks an append as partial if its index
// may not cover all committed entries.
//
// Take two consecutive appends A and B that are not partial. The leader reads the
// commit index for B after the follower has received A. Once the follower has applied that
// index, it has everything that was committed when A arrived. Neither a slow network nor a
// paused process can make the age too low. Nor can a leader that was deposed without knowing
// it: B is partial unless a majority has followed the leader since A arrived.

// freshness tracks the age of a follower's state.
type freshness struct {
	start time.Time // when the node started

	// currentAt is when the state was last known to be current, in nanoseconds since start on
	// the monotonic clock.
	currentAt atomic.Int64

	mu           sync.Mutex
	term         uint64    // the newest term of any append
	lastAppend   time.Time // when the last append of the term arrived, not counting partial ones
	pendingIndex uint64    // a commit index that is not applied yet, or 0
	pendingAt    time.Time // becomes currentAt once pendingIndex is applied
}

// advance records that this node's state has everything that was committed at the given time. The
// age of the state counts from the latest such time, so advance ignores an earlier one.
func (f *freshness) advance(at time.Time) {
	sinceStart := int64(at.Sub(f.start))
	for {
		known := f.currentAt.Load()
		if known >= sinceStart || f.currentAt.CompareAndSwap(known, sinceStart) {
			return
		}
	}
}

// age returns the time since the state was last known to be current.
func (f *freshness) age() time.Duration {
	return time.Since(f.start) - time.Duration(f.currentAt.Load())
}

// observe updates the age of a follower's state when an append (raft's AppendEntries) arrives at
// now. isApplied reports whether the state includes a log index.
//
// Once the commit index of this append is applied, the state is current as of the last append
// before it that was not partial. The comment at the top of this file explains why.
func (f *freshness) observe(req *raft.AppendEntriesRequest, now time.Time, isApplied func(index uint64) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	// Raft refuses the appends of a deposed leader, and a new leader's first append has no
	// previous one.
	if req.Term < f.term {
		return
	}
	if req.Term > f.term {
		f.term = req.Term
		f.lastAppend = time.Time{}
		f.pendingIndex = 0
	}

	// The commit index of an earlier append may have been applied in the meantime.
	if f.pendingIndex != 0 && isApplied(f.pendingIndex) {
		f.advance(f.pendingAt)
		f.pendingIndex = 0
	}

	// A partial append proves nothing, because its commit index may be too low.
	if raftnet.IsPartial(req) {
		return
	}
	previousAppend := f.lastAppend
	f.lastAppend = now

	// A pending index is never replaced, or a follower that always lags a little would never
	// reach one. A commit index of 0, as in a heartbeat, says nothing about the state.
	if f.pendingIndex != 0 || previousAppend.IsZero() || req.LeaderCommitIndex == 0 {
		return
	}
	if isApplied(req.LeaderCommitIndex) {
		f.advance(previousAppend)
		return
	}
	f.pendingIndex = req.LeaderCommitIndex
	f.pendingAt = previousAppend
}

// ObserveAppend keeps Age up to date. The transport must call it with each append from the
// leader, before raft receives the append. It ignores appends of earlier terms, which raft will
// refuse.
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

	// Raft also counts entries as applied that are only queued for the state machine.
	commandIndex, err := r.lastCommand(index)
	return err == nil && r.cfg.Machine.Applied() >= commandIndex
}

// StepDown sets the age when this node stops serving as the leader of a term. Its state was
// current for as long as a majority followed it. That may have ended more than raft's lease ago: a
// leader notices the end of its term late if its disk hangs, its process is paused, or old
// answers arrive.
func (r *Reader) StepDown(term uint64) {
	servers := r.cfg.Raft.GetConfiguration().Configuration().Servers
	followedUntil, known := r.cfg.Transport.FollowedUntil(raft.ServerID(r.cfg.Node), servers, term)
	if known {
		r.fresh.advance(followedUntil)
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

// Silence returns the time since this node last heard from the leader, or 0 if it leads. If it has
// heard from none yet, the time counts from its start. The health checks use it to tell a brief
// election from a lasting loss of the leader.
func (r *Reader) Silence() time.Duration {
	if r.cfg.Leadership.Serves() {
		return 0
	}

	// While raft installs a snapshot, only the transport hears the leader.
	if r.cfg.Transport.Installs() {
		return min(r.cfg.Transport.Silence(), time.Since(r.cfg.Started))
	}

	lastContact := r.cfg.Raft.LastContact()
	if lastContact.IsZero() {
		return time.Since(r.cfg.Started)
	}
	return time.Since(lastContact)
}
