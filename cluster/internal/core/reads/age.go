package reads

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
)

// This file lets a follower compute how out of date its state may be, without a round trip to the leader. The
// result is called the age. An age of 2 s means that the follower has applied everything that was committed
// more than 2 s ago.
//
// The time since the last contact with the leader would be too low: heartbeats carry no commit index, and
// committed entries may not be applied yet. So the follower relies on appends (raft's AppendEntries requests
// other than heartbeats). The leader sends them regularly even without writes, and each carries the leader's
// commit index. For example:
//
//   - At 10.0 s, append A arrives, and the follower answers it.
//   - The leader gets that answer, reads its commit index, 42, and sends it in append B.
//   - The leader read the index after 10.0 s. So once the follower has applied entry 42, it has everything
//     that was committed at 10.0 s, and its age counts from then.
//
// An age computed this way is never too low; a slow network or a paused process only makes it higher.
// Sometimes the leader cannot vouch for its commit index. For example, if no majority has confirmed the leader
// since A arrived, a newer leader may have committed more. The leader then marks B as "partial", and the
// follower leaves B out of the calculation.
//
// A node that has just started has no appends to go by, so its first age is only an estimate (see New).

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

// observe uses an append (raft's AppendEntries request) to update the time at which this follower was last
// known to be up to date. Pass the append's arrival time, and a function that reports whether this node has
// applied a log index.
//
// For example, append A arrives at 10.0 s. The leader waits for the answer to A, then reads its commit index,
// 42, and sends it in append B. So everything that was committed at 10.0 s is in the entries up to 42. Once
// this node has applied entry 42, it counts as up to date as of 10.0 s: the arrival of A, not of B.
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

// ObserveAppend uses an incoming AppendEntries request to update Age, the estimate of how far this node lags behind
// the leader. The transport must call ObserveAppend for every such request that is not a heartbeat, before it
// passes the request to raft. Requests from earlier terms are ignored, because raft will reject them.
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

// StepDown must be called when this node stops being the leader, so that Age can tell how out of date the node's
// state may be. Age then counts from the last time at which a majority followed this node. Until that time, no
// other leader can have committed anything, so this node had missed no writes.
//
// Recording the current time instead could make stale data look fresh, because the node may have lost its majority
// long ago. A leader normally steps down within a heartbeat timeout of losing its majority. But it steps down much
// later if its disk hangs, its process is suspended, or delayed responses arrive.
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
