package raftnet

import (
	"bytes"
	"time"

	"github.com/hashicorp/raft"
)

// This file lets a follower work out how stale its state may be. The leader puts its latest commit index into
// each append (AppendEntries request). Once the follower has applied that index, it has everything that was
// committed when the previous append arrived.
//
// If the leader cannot guarantee that, it marks the append as "partial", and the follower leaves the append
// out of its calculation. That is necessary if more entries may be committed than the append says. It is also
// necessary if appends could arrive out of order: while an unmarked append to the same follower is in flight,
// and after a timeout, until the follower answers again.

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

// followedSinceUnmarked reports whether a majority is known to have followed this leader since a certain
// time: the end of the last append to the peer that was not marked as partial.
//
// The peer takes an unmarked append as proof that nothing beyond its commit index was committed at that time.
// If followedSinceUnmarked reports false, a newer leader may have committed more, so the caller must mark the
// next append as partial.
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
