package cluster

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"
)

// confirmedIndex returns the read index as the leader. The order of its steps makes it safe: First it reads
// the commit index. What this node has applied is not enough, because a follower may have applied more and
// answered from it. Then a majority confirms that this node still leads, in the same term.
//
// VerifyLeader does not prove this. It also counts answers to heartbeats that were sent before the call, so
// a process that was paused, or whose answers took long, would confirm itself. confirmedIndex calls it only
// because it sends a heartbeat to every peer. The transport decides which answers count.
func (n *Node) confirmedIndex() (uint64, error) {
	term, err := n.lead.Leading()
	if err != nil {
		return 0, err
	}
	return n.confirmIn(term)
}

func (n *Node) confirmIn(term uint64) (uint64, error) {
	round := n.transport.BeginRound()
	index, err := n.lastCommand(n.raft.CommitIndex())
	if err != nil {
		return 0, err
	}
	if err := n.futures.Await(n.raft.VerifyLeader); err != nil {
		return 0, ErrNotLeader
	}
	if !n.confirmed(term, round) {
		return 0, ErrNotLeader
	}
	// ServesIn is not enough: it may take a while to notice that leadership was lost and won again, and
	// another leader may have written in between.
	if !n.lead.ServesIn(term) || !n.lead.IsElected(term) {
		return 0, ErrNotLeader
	}
	return index, nil
}

// lastCommand returns the newest entry up to index that the state machine applies. A reader would wait
// in vain for one of raft's own entries.
func (n *Node) lastCommand(index uint64) (uint64, error) {
	for ; index > n.machine.Applied() && !n.transport.InSnapshot(index); index-- { // the log may lack what is in a snapshot
		var entry raft.Log
		if err := n.dir.Logs.GetLog(index, &entry); err != nil {
			return 0, fmt.Errorf("%w: log entry %d: %w", ErrNotLeader, index, err)
		}
		if entry.Type == raft.LogCommand {
			return index, nil
		}
	}
	return n.machine.Applied(), nil
}

// confirmed reports whether a majority confirms the round in the term within a heartbeat timeout. After
// that, the leader has lost its lease.
func (n *Node) confirmed(term, round uint64) bool {
	servers, err := n.servers()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(n.ctx, n.cfg.Heartbeat)
	defer cancel()
	return n.transport.AwaitRound(ctx, raft.ServerID(n.cfg.NodeID), servers, term, round)
}
