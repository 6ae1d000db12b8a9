package raftnet

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Raft uses the latest member list in its log, and knows members only by id. A new node that reuses an id
// replays old lists while it catches up, and those lists name it as a voter, although they mean the earlier
// member with that id. So the transport keeps such a node from voting and from asking for votes.
//
// That is not enough if an old list has the id as its only voter, because an only voter elects itself without
// any message. For example, n1 founded the cluster alone, and a new n1 has received only the first entry. In
// that case the transport shows raft the list with no voter at all.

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

// withoutSoleVote returns an encoded member list unchanged, unless this node is the list's only voter. Then
// it returns the list with this node as a non-voter. A list from another leader in which this node is the
// only voter is always outdated.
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

// HideSoleVote wraps the log so that raft sees member lists through withoutSoleVote. Stored entries stay as
// they are. last is where the node's log or snapshot ends. Call started once raft has read its member lists
// at startup.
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

// StoreLogs stores member lists unchanged, but applies withoutSoleVote to raft's in-memory copies. A follower
// adopts a list from that copy after storing it (appendEntries in raft.go). A leader does not read the list
// from the copy, so it is not affected.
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
