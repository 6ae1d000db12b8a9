package raftnet

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Raft assumes that every leader has all committed entries, so a follower replaces whatever conflicts with the
// leader's log. That assumption fails if a majority is rolled back. For example, n3 has applied entry 50 of
// term 2. n1 and n2 return from disk snapshots that end at entry 20, elect n1 in term 3, and write up to entry
// 120. Raft would replace the entries 21 to 50 on n3, which are the only record of the keys that they issued.
//
// So the transport keeps such an append from raft, and the node stops (Hooks.Forked). The leader searches
// backwards for the last common entry, so it names entry 50 before it overwrites any earlier one. A leader that
// has already truncated entry 50 sends a snapshot instead, and the node notices nothing.

var errForked = errors.New("this node has applied an entry that the leader lacks")

// refuseFork returns errForked, and calls Hooks.Forked, if the command is an append whose sender lacks the last
// entry that this node has applied. No append of a healthy cluster does that (Raft, section 5.4.3).
func (t *Transport) refuseFork(command any) error {
	request, isAppend := command.(*raft.AppendEntriesRequest)
	hooks := t.forkHooks.Load()
	if !isAppend || hooks == nil {
		return nil
	}

	applied := hooks.State()
	if !contradicts(request, applied) {
		return nil
	}

	// A deposed leader may lack entries that were committed later. Raft rejects its appends.
	if request.Term < t.raft.Load().CurrentTerm() {
		return nil
	}

	// The log must confirm the position, because a state may come from the snapshot of a repaired node.
	if entry := (*t.entry.Load())(applied.Index); entry == nil || entry.Term != applied.Term {
		return nil
	}

	hooks.Forked(string(request.ID), string(t.DecodePeer(request.Addr)), applied.Index)
	return errForked
}

// contradicts reports whether an append shows that its sender's log lacks the entry at a position: the sender
// has another term at that index, or a later term before that index.
func contradicts(r *raft.AppendEntriesRequest, at raftlog.Position) bool {
	conflicts := func(index, term uint64) bool {
		return index == at.Index && term != at.Term || index < at.Index && term > at.Term
	}
	return conflicts(r.PrevLogEntry, r.PrevLogTerm) ||
		slices.ContainsFunc(r.Entries, func(e *raft.Log) bool { return conflicts(e.Index, e.Term) })
}
