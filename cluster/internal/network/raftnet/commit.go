package raftnet

import (
	"bytes"
	"time"

	"github.com/hashicorp/raft"
)

// This file helps a follower to know how stale its state may be. The leader puts its latest commit index into each
// append (AppendEntries request), and the follower works out from that index when it was last up to date.
//
// For example, append A reaches the follower at 12:00. After the follower has answered, the leader reads its
// commit index, 42, and sends it in append B. That index was read after 12:00. So once the follower has applied
// entry 42, it knows that it has everything that was committed by 12:00.
//
// In two cases, that conclusion could be wrong. The leader then marks B as "partial", which tells the follower to
// use neither B's commit index nor B's time of arrival for such a conclusion:
//
//   - The commit index in B may be too low. For example, the follower lags and B ends at entry 30. B's commit index
//     is then capped at 30, although 42 is committed.
//   - A may still be in transit when the leader reads the index for B, because the follower has not answered A yet,
//     or the last call to the follower failed. The index could then be read at 11:59, before A arrives at 12:00.

// partial is the value of the field Leader in a partial append. Raft reads that field only if the header
// lacks the leader's address. Older releases never send this value.
var partial = []byte{0}

// IsPartial reports whether more entries may be committed than the append says.
func IsPartial(r *raft.AppendEntriesRequest) bool {
	//lint:ignore SA1019 raft no longer uses the field, so it is free for partial
	return bytes.Equal(r.Leader, partial)
}

// tellCommitted updates the commit index of an append. If it returns true, the caller must call
// endClaim after the answer.
func (t *Transport) tellCommitted(id raft.ServerID, args *raft.AppendEntriesRequest) (claimed bool) {
	commit, knowsCommitted := t.commit.Load(), t.knowsCommitted.Load()
	if commit == nil || knowsCommitted == nil || IsHeartbeat(args) {
		return false
	}

	_, overlaps := t.unmarked.LoadOrStore(id, nil)
	unsure := overlaps || t.unreachable.has(id, args.Term) || !t.followedSinceUnmarked(id, args)
	committed := (*commit)(args.Term) // last, because it checks that this node still leads
	args.LeaderCommitIndex = max(args.LeaderCommitIndex, committed)
	if unsure ||
		committed == 0 ||
		committed > args.PrevLogEntry+uint64(len(args.Entries)) ||
		!(*knowsCommitted)(args.Term) {
		//lint:ignore SA1019 see IsPartial
		args.Leader = partial
	}

	return !overlaps
}

// endClaim allows the next unmarked append to the peer.
func (t *Transport) endClaim(id raft.ServerID, marked bool) {
	if !marked {
		t.unmarkedAt.Store(id, time.Now())
	}
	t.unmarked.Delete(id)
}

// followedSinceUnmarked reports whether a majority has confirmed this node as leader since the peer last answered
// an unmarked append, that is, an AppendEntries request without the "partial" mark. If not, the caller must put
// that mark on the next append, to warn the peer that the commit index may be too low.
//
// For example, the peer answered an unmarked append at 12:00. It expects the next unmarked append to report
// everything that was committed by 12:00. This node can promise that only if it was still the leader at 12:00.
// Otherwise a newer leader may have committed entries that this node does not know of.
func (t *Transport) followedSinceUnmarked(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	servers := t.servers.Load()
	last, ok := t.unmarkedAt.Load(id)
	if servers == nil || !ok {
		return true
	}
	// Count the peer toward the majority without asking it, because it ignores the append if it knows a later
	// term. So with three voters, the leader and a voting peer are always enough.
	until, known := t.followed.until((*servers)(), args.Term, raft.ServerID(args.ID), id)
	return known && !until.Before(last.(time.Time))
}
