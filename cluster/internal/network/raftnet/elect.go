package raftnet

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// anonymous is the header of the requests that the transport makes up itself.
var anonymous = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}

// answerWhileWriting answers a heartbeat on raft's behalf if raft's main loop is busy writing to the disk or
// installing a snapshot. It reports whether it answered. Without these answers, followers with slow disks
// would seem dead, and a healthy leader would step down.
//
// Answering without raft is safe, because it changes none of raft's state. The answer only promises the leader
// that this node has not voted in a later term. Raft raises CurrentTerm before it votes, so it is enough to
// check that CurrentTerm is not above the heartbeat's term.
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

// Connect opens a connection to a voter in the background, unless one is open. That prepares for an election,
// which would take two or three more round trips if it had to dial. Raft's transport dials only to send a
// request, so Connect sends a harmless one: a pre-vote for term 0.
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
//   - The node is not a voter in its latest member list.
//   - The node has installed a snapshot and deleted its log, but raft still believes that the deleted entries
//     exist. The node's vote requests would claim a longer log than it has.
//   - The node's vote may belong to an earlier member with the same id (see Electorate.Supports). For example, a
//     new node joins under the id of the removed n3. While it replays the log, it sees old member lists in which n3
//     is a voter, but those lists mean the removed node.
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

		// Give up if the term has changed: another election has then begun, and ours would depose its winner.
		//
		// CurrentTerm is out of date while raft's main loop is still writing a new term to disk. So before reading
		// CurrentTerm, wait for the main loop by sending it a dummy request (a heartbeat of term 0). The loop takes
		// that request only after it has finished any such write.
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
