package reads

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
)

// ReadIndex returns the log index that a linearizable read must see. This node must lead.
func (r *Reader) ReadIndex(ctx context.Context) (uint64, error) {
	return r.rounds.Do(ctx, r.confirmedIndex)
}

// confirmedIndex returns the read index: the log index that a node must apply before it answers a
// linearizable read. It runs on the leader. It first reads the commit index, and then has a majority confirm
// that this node still leads in the same term. Without that confirmation, a newer leader might have committed
// writes that the index misses.
func (r *Reader) confirmedIndex() (uint64, error) {
	term, err := r.cfg.Leadership.Leading()
	if err != nil {
		return 0, err
	}

	round := r.cfg.Transport.BeginRound()
	// Use the commit index, not this node's applied index. A follower may have applied more than this node,
	// and may already have answered a read from that newer state.
	index, err := r.lastCommand(r.cfg.Raft.CommitIndex())
	if err != nil {
		return 0, err
	}

	// Call VerifyLeader to make raft send a heartbeat to every peer; majorityConfirms below counts the
	// answers. VerifyLeader's own success is no proof of leadership, because it also counts answers to
	// heartbeats that were sent before the call. Such old answers could confirm a leader that was replaced
	// while its process was suspended.
	if err := r.cfg.Futures.Verify(r.cfg.Raft.VerifyLeader); err != nil {
		return 0, failure.ErrNotLeader
	}
	if !r.majorityConfirms(term, round) {
		return 0, failure.ErrNotLeader
	}

	// IsElected asks raft itself, while ServesIn lags behind it. The node may have lost leadership
	// and won it again unnoticed, and another leader may have written in between.
	if !r.cfg.Leadership.ServesIn(term) || !r.cfg.Leadership.IsElected(term) {
		return 0, failure.ErrNotLeader
	}
	return index, nil
}

// lastCommand returns the index that the state machine will report once it has applied the log up to index.
// The state machine counts only entries with commands, not raft's own entries such as barriers. For
// example, if entry 41 has commands and entry 42 is a barrier, lastCommand(42) returns 41. A reader that
// waited for 42 could wait forever.
func (r *Reader) lastCommand(index uint64) (uint64, error) {
	// The search stops at a snapshot, because the log may lack the entries in it.
	for ; index > r.cfg.Machine.Applied() && !r.cfg.Transport.InSnapshot(index); index-- {
		var entry raft.Log
		if err := r.cfg.Logs.GetLog(index, &entry); err != nil {
			return 0, fmt.Errorf("%w: log entry %d: %w", failure.ErrNotLeader, index, err)
		}
		if entry.Type == raft.LogCommand {
			return index, nil
		}
	}
	return r.cfg.Machine.Applied(), nil
}

// majorityConfirms waits until a majority of the voters has confirmed that this node leads in the given term.
// round must come from Transport.BeginRound. Only answers to messages that were sent after BeginRound count,
// so success proves that no newer leader had been elected when BeginRound was called.
//
// majorityConfirms gives up and reports false after one heartbeat timeout, because a leader steps down if no
// majority answers for that long.
func (r *Reader) majorityConfirms(term, round uint64) bool {
	servers, err := r.cfg.Peers.Servers(peers.All)
	if err != nil {
		return false
	}

	ctx, cancel := context.WithTimeout(r.ctx, r.cfg.Heartbeat)
	defer cancel()
	return r.cfg.Transport.AwaitRound(ctx, raft.ServerID(r.cfg.Node), servers, term, round)
}
