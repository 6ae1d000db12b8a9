package raftnet

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// This file keeps a leader from overwriting log entries that this node has already applied. A healthy leader
// never tries that, but it can happen after a majority was rolled back to old copies of its data.
//
// For example, n3 has applied the entries up to 50. n1 and n2 are restored from disk images that end at entry
// 20, elect n1 in a new term, and write new entries 21 to 120. Raft would replace the entries 21 to 50 on n3.
// That would erase the only record of the keys that clients got through those entries.
//
// So the transport refuses any append that conflicts with this node's last applied entry, and stops the node
// (Hooks.Forked). The conflict shows before anything is overwritten, because the leader compares the logs from the
// end backwards.
//
// The check misses a rollback in two cases:
//
//   - The leader has already compacted the conflicting part of its log, and sends a snapshot instead of appends.
//   - The rollback lost only entries that this node applied just before it crashed. After the restart, the node no
//     longer knows that those entries were committed, unless it had saved that fact or their effects. So it lets
//     the leader overwrite them.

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
