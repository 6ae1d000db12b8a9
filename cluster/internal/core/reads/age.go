package reads

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
)

// The age of a follower's state is the time since the state was last known to contain every committed
// entry. The time since the last contact with the leader would be too optimistic: heartbeats carry no
// commit index, and committed entries may not be applied yet. Asking the leader for a read index would be
// exact, but costs a round trip.
//
// Instead, a follower uses the commit index in appends (raft's AppendEntries requests), which the leader
// sends regularly even without writes. If more entries may be committed than an append says, the leader flags
// the append as partial. The follower does not use a partial append to compute its age.
//
// For example, append A arrives at 10.0 s, and the next append B arrives at 10.1 s with commit index 42.
// Neither is partial. The leader read the index for B after the follower received A. So once the follower
// has applied entry 42, it has everything that was committed at 10.0 s, and its age counts from then.
//
// A slow network or a paused process can only make the age too high. A leader that was deposed without
// knowing it cannot make the age too low either: it flags B as partial unless a majority has followed it
// since A arrived.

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

// observe updates the age of a follower's state when an append (raft's AppendEntries) arrives at time now.
// isApplied reports whether this node has applied a log index.
//
// Once this append's commit index is applied, the age counts from the arrival of the previous append,
// ignoring partial ones. The comment at the top of this file has an example.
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

// ObserveAppend updates Age from an append (raft's AppendEntries request). The transport must call it for
// every append before passing the append to raft. Appends from earlier terms are ignored, because raft will
// reject them.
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

// StepDown sets the age of the state when this node stops serving as the leader. The state was current for
// as long as a majority followed this node, so the age counts from the last time a majority did.
//
// Raft normally steps down within one heartbeat timeout of that time. But a leader can notice much later that
// it was replaced: if its disk hangs, its process is suspended, or delayed responses arrive.
func (r *Reader) StepDown(term uint64) {
	servers := r.cfg.Raft.GetConfiguration().Configuration().Servers
	followedUntil, known := r.cfg.Transport.FollowedUntil(raft.ServerID(r.cfg.Node), servers, term)
	if known {
		r.fresh.advance(followedUntil)
	}
}

// Age returns how far this node's state may lag behind. For example, an age of 2 s means that the node has
// every change that was acknowledged more than 2 s ago. leading reports whether this node is the leader.
// Age does not allocate, because every redirect calls it.
func (r *Reader) Age() (age time.Duration, leading bool) {
	if r.cfg.Leadership.Serves() {
		return 0, true
	}
	return r.fresh.age(), false
}

// Silence returns the time since this node last heard from a leader, or 0 if this node leads. If the node
// has never heard from a leader, Silence returns the time since the node started. The health checks use it
// to distinguish a brief election from a lasting outage.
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
