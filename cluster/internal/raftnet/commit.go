package raftnet

import (
	"bytes"

	"github.com/hashicorp/raft"
)

// Followers derive the age of their state from the commit index in appends. So the leader sends its
// latest commit index, and marks the append if more entries may be committed than it says. Followers
// rely on getting the unmarked appends one after the other, so only one of them is in flight at a time.

// partial is that mark. It takes the place of the leader's address, which raft only reads if the
// header does not contain it. Older nodes never set it.
var partial = []byte{0}

// IsPartial reports whether more entries may be committed than the append says.
func IsPartial(r *raft.AppendEntriesRequest) bool {
	//lint:ignore SA1019 raft no longer uses the field, so it is free for the mark
	return bytes.Equal(r.Leader, partial)
}

// tellCommitted updates the commit index of an append. If it returns true, the caller must delete the
// peer from t.unmarked after the answer.
func (t *Transport) tellCommitted(id raft.ServerID, args *raft.AppendEntriesRequest) (claimed bool) {
	commit, complete := t.parallel.commit.Load(), t.complete.Load()
	if commit == nil || complete == nil || isHeartbeat(args) {
		return false
	}
	_, overlaps := t.unmarked.LoadOrStore(id, nil)
	committed := (*commit)(args.Term)
	args.LeaderCommitIndex = max(args.LeaderCommitIndex, committed)
	if overlaps || committed == 0 || committed > args.PrevLogEntry+uint64(len(args.Entries)) || !(*complete)(args.Term) {
		//lint:ignore SA1019 see IsPartial
		args.Leader = partial
	}
	return !overlaps
}
