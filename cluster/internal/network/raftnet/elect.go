package raftnet

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// anonymous is the header of the requests that the transport makes up itself.
var anonymous = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}

// answerWhileWriting answers a heartbeat in raft's place while raft's main loop writes to the disk or
// installs a snapshot. It reports whether it answered. Without these answers, slow disks on the followers
// would depose a healthy leader, and each new leader in turn.
//
// Unlike raft's fast path for heartbeats, answerWhileWriting changes no state. The answer only says that this
// node knows no later term. That is safe, because raft updates CurrentTerm before it votes in a new term.
func (t *Transport) answerWhileWriting(rpc raft.RPC) bool {
	request, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := t.raft.Load()
	if !ok || !IsHeartbeat(request) || r == nil || r.CurrentTerm() > request.Term {
		return false
	}
	if !t.writing.Load() && !t.Installs() {
		return false
	}

	t.heard.Store(new(time.Now()))
	rpc.Respond(&raft.AppendEntriesResponse{
		RPCHeader: anonymous,
		Term:      request.Term,
		LastLog:   r.LastIndex(),
		Success:   true,
	}, nil)
	return true
}

// Silence returns for how long this follower has heard nothing from a leader. Call it after Attach.
func (t *Transport) Silence() time.Duration {
	silence := time.Since(t.raft.Load().LastContact())
	if heard := t.heard.Load(); heard != nil {
		return min(silence, time.Since(*heard))
	}
	return silence
}

// Connect opens a connection to a voter in the background, unless one is open. Dialing during an election
// would add two or three round trips. To make raft's transport dial, Connect sends a pre-vote for term 0,
// which has no effect on the voter.
func (t *Transport) Connect(to raft.Server) {
	t.calls.Go(func() {
		_ = skipStale(func() error { // if it fails, the election dials
			return t.NetworkTransport.RequestPreVote(to.ID, memberAddress(to.ID, to.Address), &raft.RequestPreVoteRequest{RPCHeader: anonymous}, &raft.RequestPreVoteResponse{})
		})
	})
}

// HandOver asks a voter to start an election. Unlike raft's transfer, it does not need this
// node's main loop.
func (t *Transport) HandOver(to raft.Server) error {
	return t.TimeoutNow(to.ID, to.Address, &raft.TimeoutNowRequest{RPCHeader: anonymous}, &raft.TimeoutNowResponse{})
}

// HandedOver reports whether a leader has asked this node to succeed it since the last call.
func (t *Transport) HandedOver() bool { return t.handedOver.Swap(false) }

// MayCampaign reports whether this node may ask for votes. It may not in three cases:
//
//   - The node is not a voter (forfeit.go).
//   - Raft still remembers entries that were deleted after a snapshot, so it overstates its log (truncate.go).
//   - The node would not vote for itself (joiners.go).
func (t *Transport) MayCampaign() bool {
	if !t.isVoter() {
		return false
	}

	logEnd := t.logEnd.Load()
	if logEnd == nil {
		return true
	}

	believed := t.raft.Load().LastIndex()
	end := (*logEnd)()
	return believed <= end.Index && t.supports(end.Index, end.Term)
}

// ElectNow makes raft start an election immediately, as if the leader had transferred leadership to this
// node. It returns false if this node may not campaign, if term is no longer the current term, or if ctx ends
// before raft accepts the request.
func (t *Transport) ElectNow(ctx context.Context, term uint64) bool {
	if r := t.raft.Load(); r != nil {
		if !t.MayCampaign() {
			return false
		}

		// Raft may be storing another candidate's term right now, and a new election would depose that
		// candidate if it wins. So wait for raft's main loop before checking the term. A heartbeat of term 0
		// does that: the main loop receives it only after the write, and then ignores it.
		if !t.inject(ctx, &raft.AppendEntriesRequest{RPCHeader: anonymous}) || r.CurrentTerm() != term {
			return false
		}

		// A candidate whose pre-vote has failed would go on waiting for its timer (runCandidate
		// in raft.go). A heartbeat from nobody makes it a follower again.
		if r.State() == raft.Candidate && !t.inject(ctx, &raft.AppendEntriesRequest{RPCHeader: anonymous, Term: term}) {
			return false
		}
	}
	return t.inject(ctx, &raft.TimeoutNowRequest{RPCHeader: anonymous})
}

// inject reports whether raft has taken the request.
func (t *Transport) inject(ctx context.Context, request any) bool {
	select {
	case t.requests <- raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)}:
		return true
	case <-ctx.Done():
	case <-t.closed:
	}
	return false
}
