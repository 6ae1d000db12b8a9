package raftnet

import (
	"bytes"
	"time"

	"github.com/hashicorp/raft"
)

// Local reads report the age of a follower's state. The follower computes that age from the commit index in
// appends (package reads has an example). So the leader puts its latest commit index into each append. If
// more entries may be committed than the append says, the leader marks the append as partial.
//
// A follower relies on getting the unmarked appends in order, so only one unmarked append per follower is in
// flight at a time. An append that timed out may still arrive. After a timeout, the leader therefore marks
// every append until the follower answers again.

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

// followedSinceUnmarked reports whether a majority has confirmed this leader since the last unmarked append
// to the peer ended. The follower will conclude from the next unmarked append that its state was current at
// that time. Without the confirmation, a newer leader may have committed more by then, so the next append
// must be partial.
//
// The peer counts toward the majority, because it ignores the append if it knows a later term. So with three
// voters, the leader and a voting peer are always enough.
func (t *Transport) followedSinceUnmarked(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	servers := t.servers.Load()
	last, ok := t.unmarkedAt.Load(id)
	if servers == nil || !ok {
		return true
	}
	until, known := t.followed.until((*servers)(), args.Term, raft.ServerID(args.ID), id)
	return known && !until.Before(last.(time.Time))
}
