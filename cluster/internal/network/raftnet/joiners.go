package raftnet

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// This file keeps a new node from using the vote of an earlier member that had the same id. While the new
// node catches up, it replays old member lists that name its id as a voter, and raft takes these lists to
// mean the new node. So the transport keeps such a node from voting and from asking for votes.
//
// If an old list names the id as the only voter, the node could still elect itself, because that needs no
// messages. For example, n1 founded the cluster alone, and a new n1 has received only the first log entry. To
// prevent that election, the transport shows raft such a list with no voter at all.

// Electorate says who may take part in elections.
type Electorate struct {
	Self raft.ServerID
	// Supports reports whether this node may vote for a candidate, or for itself, whose log
	// ends there.
	Supports func(last raftlog.Position) bool
}

// Restrict applies the electorate. Call it before raft starts.
func (t *Transport) Restrict(e Electorate) { t.electorate.Store(&e) }

func (t *Transport) supports(lastIndex, lastTerm uint64) bool {
	e := t.electorate.Load()
	return e == nil || e.Supports(raftlog.Position{Index: lastIndex, Term: lastTerm})
}

// withoutSoleVote takes an encoded member list. If this node is the only voter, it returns the list with this
// node as a non-voter, so that the node cannot elect itself. Otherwise it returns the list unchanged. Use it
// for lists that came from another node. If this node really were the only voter, no other node could lead,
// so such a list must be outdated.
func (t *Transport) withoutSoleVote(list []byte) []byte {
	e := t.electorate.Load()
	if e == nil {
		return list
	}
	members := raft.DecodeConfiguration(list)
	for i, s := range members.Servers {
		if s.Suffrage == raft.Voter && s.ID != e.Self {
			return list
		}
		members.Servers[i].Suffrage = raft.Nonvoter
	}
	return raft.EncodeConfiguration(members)
}

// HideSoleVote wraps raft's log so that a new node cannot elect itself by mistake. If the node reuses the id
// of an earlier member, an old member list in the log may name that id as the only voter. The wrapper shows
// raft such a list with this node as a non-voter. The stored entries do not change.
//
// The parameter last is the end of the node's log or snapshot. The caller must call the returned function
// once raft has started, because raft reads the stored member lists only during its start.
func (t *Transport) HideSoleVote(log raft.LogStore, last raftlog.Position) (_ raft.LogStore, started func()) {
	l := &joinerLog{LogStore: log, transport: t}
	l.hidesOnRead.Store(!t.supports(last.Index, last.Term))
	return l, func() { l.hidesOnRead.Store(false) }
}

type joinerLog struct {
	raft.LogStore
	transport   *Transport
	hidesOnRead atomic.Bool
}

func (l *joinerLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	if err == nil && entry.Type == raft.LogConfiguration && l.hidesOnRead.Load() {
		entry.Data = l.transport.withoutSoleVote(entry.Data)
	}
	return err
}

// StoreLogs stores the entries unchanged. But if an entry is a member list in which this node is the only
// voter, StoreLogs makes this node a non-voter in the caller's copy. On a follower, raft adopts the list from
// that copy after the call (appendEntries in raft.go), so the node cannot elect itself. A leader is not
// affected, because it does not read the copy.
func (l *joinerLog) StoreLogs(entries []*raft.Log) error {
	stored := entries
	for i, entry := range entries {
		if entry.Type == raft.LogConfiguration {
			stored = slices.Clone(stored)
			stored[i] = new(*entry)
			entry.Data = l.transport.withoutSoleVote(entry.Data)
		}
	}
	return l.LogStore.StoreLogs(stored)
}
