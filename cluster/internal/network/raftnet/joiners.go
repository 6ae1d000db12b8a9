package raftnet

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// This file keeps a new node from voting in the place of an earlier member that had the same id.
//
// For example, n1 is removed from the cluster, and an empty node joins under the id n1. While the new n1 copies
// the log, it receives old member lists in which "n1" is a voter, and raft concludes that the new n1 may vote.
// So the transport keeps the new n1 from granting or requesting votes until it has caught up with its own join.
//
// Blocking votes is not enough if the old n1 founded the cluster alone. The first member list then has n1 as
// the only voter, and an only voter elects itself without sending any message. So when raft reads that list,
// the transport changes n1 into a non-voter.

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

// withoutSoleVote keeps this node from electing itself because of an old member list. If the encoded list names
// this node as the only voter, withoutSoleVote returns a copy in which the node is a non-voter. Otherwise it
// returns the list unchanged.
//
// Use it for lists that came from another node. Such a list must be outdated if it names this node as the only
// voter, because then no other node could be the leader and send it.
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

// HideSoleVote wraps raft's log so that a new node cannot elect itself by mistake. If the node reuses the id of
// an earlier member, an old member list in the log may name that id as the only voter. The wrapper shows raft
// such a list with this node as a non-voter. The stored entries do not change.
//
// The argument last is the position at which the node's log or snapshot ends. If [Electorate.Supports] lets the
// node vote for itself with such a log, the id no longer means the earlier member, and the wrapper's GetLog hides
// nothing.
//
// Call the returned function once raft has started. From then on, GetLog returns all lists unchanged, because raft
// reads them only to send them to followers.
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

// StoreLogs stores the entries unchanged. But if an entry holds a member list with this node as the only voter,
// StoreLogs makes the node a non-voter in the caller's copy of that entry.
//
// On a follower, such a list is an old one, and would make the node elect itself. Raft reads the list from the
// entry after StoreLogs returns (appendEntries in raft.go), and so sees the node as a non-voter. On a leader, raft
// does not read the list from the entry, so the leader of a real one-node cluster remains a voter.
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
