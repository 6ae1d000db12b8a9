package raftnet

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Raft believes the latest member list that it has, and knows members only by id. So while a
// node that reuses an id catches up, old lists give it the vote of an earlier member. The
// transport withholds its votes and its requests for votes. But an only voter needs neither, so
// raft is shown such a list without that vote.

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

// withoutSoleVote returns an encoded member list without any voter if this node is its only
// one, and otherwise the same list. If it comes from another leader, such a list is always an
// old one.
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

// HideSoleVote returns the log for a raft whose log or snapshot ends at last. Stored
// entries stay as they are. Call started once raft has read its member lists.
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

// StoreLogs stores copies of member lists, and changes raft's own. A follower adopts those
// afterwards (appendEntries in raft.go), while a leader never reads them again.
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
