package raftnet

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftmetrics"
)

var errDeposed = errors.New("this node no longer leads in the term of the entries")

// AppendEntries implements raft.Transport: it sends a heartbeat or log entries to a peer. To save time, the
// transport often sends new entries before raft asks for that (see pipelines). AppendEntries then returns the
// peer's answer to that earlier send, instead of sending the entries again.
//
// The peer may have received fewer or more entries than raft asked for. AppendEntries then changes
// args.Entries to match, because raft reads that field afterwards to learn which entries the peer has.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if IsHeartbeat(args) {
		return t.heartbeat(id, target, args, resp)
	}

	t.unreachable.await(id, args.Term, 0)
	if len(args.Entries) == 0 {
		return t.appendEmpty(id, target, args, resp)
	}

	t.extend(id, args) // reads the log too, so it must come before the check below

	// Send entries only if this node still leads. Once it has stepped down, a new leader can overwrite its log
	// while raft is building the request, and the request could mix two logs. For example, raft reads entry 10, and
	// names it in the request as the previous entry. A new leader then overwrites entries 10 and 11 on this node,
	// and raft puts the new 11 into the request. A peer that has the old 10 would accept the request, and store the
	// new 11 after the old 10.
	if leads := t.leads.Load(); leads != nil && !(*leads)(args.Term) {
		return errDeposed
	}

	err := inParts(args, resp, func(part *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
		return t.appendNext(id, target, part, resp)
	})
	if err == nil && resp.Success {
		t.accepted(id, args)
	}
	return err
}

// appendNext sends the request, unless the pipeline already sent its first entry. In that case, appendNext
// returns the peer's answer to the pipeline.
func (t *Transport) appendNext(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return skipStale(func() error {
		acked, err := t.pipelines.awaitAck(id, args.Term, args.PrevLogEntry)
		if err != nil {
			return err
		}
		if acked <= args.PrevLogEntry {
			return t.pipelines.send(id, target, args, resp)
		}
		args.Entries = args.Entries[:min(acked-args.PrevLogEntry, uint64(len(args.Entries)))]
		resp.Term = args.Term
		resp.LastLog = acked
		resp.Success = true
		return nil
	})
}

// appendAside sends an append on another connection than the pipeline, so that it does not wait
// behind entries.
func (t *Transport) appendAside(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	return skipStale(func() error {
		a, err := t.beginAppend(id, args)
		if err == nil {
			err = t.NetworkTransport.AppendEntries(id, memberAddress(id, target), args, resp)
			t.endAppend(a, resp, err)
		}
		return err
	})
}

// attempt is an append on its way.
type attempt struct {
	peer    raft.ServerID
	request *raft.AppendEntriesRequest
	start   time.Time
	round   uint64             // the read round that its answer confirms
	claimed bool               // see tellCommitted
	holds   func(index uint64) // see Hooks.Follower; may be nil
}

// beginAppend prepares an append, and must be called just before the append is written to a connection. If it
// succeeds, the caller must call endAppend when the append is answered or has failed.
func (t *Transport) beginAppend(id raft.ServerID, args *raft.AppendEntriesRequest) (*attempt, error) {
	if t.isMuted(args.Term) {
		return nil, errDeposed
	}
	a := &attempt{peer: id, request: args, claimed: t.tellCommitted(id, args)}

	// Cap the commit index at the last entry sent, or the follower could apply a wrong entry. In
	// hashicorp/raft, a follower commits its own entries up to the leader's commit index, even if it has not
	// compared them with the leader's entries (contrary to figure 2 of the Raft paper). For example, a
	// follower still has an uncommitted entry 11 from an earlier term, and receives the entries up to 10 with
	// commit index 12. It would apply its own entry 11 (TestRaftFollowerCommitsOnlyWhatItWasSent).
	//
	// The commit index can get ahead of the entries when raft retries an append: raft picks the last entry to send,
	// then sleeps for its backoff, and only then reads the commit index.
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))

	if follower := t.follower.Load(); follower != nil && args.LeaderCommitIndex > 0 {
		a.holds = (*follower)(string(id))
	}
	a.round, a.start = t.quorum.latest(), time.Now()
	return a, nil
}

// endAppend records what the answer to an append shows, or that there is none.
func (t *Transport) endAppend(a *attempt, resp *raft.AppendEntriesResponse, err error) {
	id, args := a.peer, a.request
	if a.claimed {
		defer t.endClaim(id, IsPartial(args))
	}

	t.unreachable.note(id, args.Term, err)
	if err != nil {
		return
	}

	t.RoundTrips.Observe(id, time.Since(a.start))
	if !IsHeartbeat(args) {
		raftmetrics.ObserveAppend(string(id), a.start)
	}
	if resp.Success && a.holds != nil {
		a.holds(args.LeaderCommitIndex)
	}

	if resp.Term == args.Term {
		t.quorum.add(id, confirmation{args.Term, a.round})
		if leads := t.leads.Load(); leads != nil && (*leads)(args.Term) { // this node counts for the majority too
			t.followed.add(id, args.Term, a.start)
		}
	}
}

// commitIn returns the commit index, or 0 if this node does not lead in the term. A later leader's commit
// index must not be sent, because the follower may still have this node's entries at those indexes.
func (t *Transport) commitIn(term uint64) uint64 {
	if commit := t.commit.Load(); commit != nil {
		return (*commit)(term)
	}
	return 0
}

func (t *Transport) isMuted(term uint64) bool { return term != 0 && t.muted.Load() == term }
