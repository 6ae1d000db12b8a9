package raftnet

import (
	"bytes"
	"time"

	"github.com/hashicorp/raft"
)

// Followers derive the age of their state from the commit index in appends. So the leader sends
// its latest commit index, and marks the append if more entries may be committed than it says.
// Followers rely on getting the unmarked appends one after the other, so only one of them is in
// flight at a time. An append that timed out may still arrive, so the leader then marks all
// appends until the peer answers.

// partial is that mark. It takes the place of the leader's address, which raft only reads if the
// header does not contain it. Older nodes never set it.
var partial = []byte{0}

// IsPartial reports whether more entries may be committed than the append says.
func IsPartial(r *raft.AppendEntriesRequest) bool {
	//lint:ignore SA1019 raft no longer uses the field, so it is free for the mark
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

// followedSinceUnmarked reports whether a majority has followed this node since the peer
// received the last unmarked append. If not, a later leader may already have committed entries
// at that time. The peer itself counts, because it ignores the append if it knows a later term.
// So with three voters, the leader and the peer are enough.
func (t *Transport) followedSinceUnmarked(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	servers := t.servers.Load()
	last, ok := t.unmarkedAt.Load(id)
	if servers == nil || !ok {
		return true
	}
	until, known := t.followed.until((*servers)(), args.Term, raft.ServerID(args.ID), id)
	return known && !until.Before(last.(time.Time))
}
