package raftlog

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// This file stops a node whose raft configuration (the member list) no longer matches its log. Raft counts votes
// with the latest configuration in its log, and keeps a copy of that configuration in memory. After a failed
// write, the copy and the log may differ:
//
//   - A leader fails to write a membership change, but adopts the change in memory anyway (appendConfigurationEntry
//     in raft.go). Once another entry takes that log index, the leader considers the change committed.
//   - A follower deletes conflicting entries that include a membership change, and so returns to the previous
//     configuration in memory (appendEntries in raft.go). If it then fails to store the leader's entries,
//     guardedLog puts the deleted entries back, including the change.
//
// Such a node would count votes with the wrong member list. It could win an election without a real majority, or
// lose one although it has a majority. So the node accepts no more entries, and the process exits. The next process
// reads the configuration from the log.

// mustStore reports whether raft's configuration will differ from its log unless a store that
// begins with this entry succeeds.
func (g *guardedLog) mustStore(first *raft.Log) bool {
	if first.Type == raft.LogConfiguration && g.cfg.Leads() {
		return true
	}

	view := g.view.Load()
	if view == nil || !view.hidden || view.from != first.Index {
		return false
	}

	last, err := g.inner.LastIndex()
	for index := view.from; err == nil && index <= last; index++ {
		var entry raft.Log
		err = g.read(index, &entry)
		if err == nil && entry.Type == raft.LogConfiguration {
			return true
		}
	}
	return false
}

// end prevents all further writes and reports that the process must exit.
func (g *guardedLog) end(why error) {
	g.mu.Lock()
	g.ended = why
	g.mu.Unlock()
	g.cfg.OnDead(why)
}

func (g *guardedLog) endError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ended
}

func errMembers(err error) error {
	return fmt.Errorf("raft log: a membership change could not be written; restart the node, so that raft forgets the change: %w", err)
}
