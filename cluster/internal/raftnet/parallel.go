package raftnet

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/internal/stack"
)

// parallelAppend implements parallel append: followers write a leader's entries while the leader
// writes them itself (Raft dissertation, 10.2.1). Raft itself only sends entries that are in the
// leader's log, so a commit would wait for two disks, one after the other.
//
// Raft's own bookkeeping does not change. Raft sends the entries again later, and then gets the
// follower's answer without another round trip. So an entry still counts for the leader only
// once it is in its log, and for a follower only when raft asks.
//
// It also tells a follower that waits for an entry, to answer a client, as soon as the entry is
// committed. Raft tells it only with the next entries, or after a while.
//
// This is safe: it only sends early what raft will send anyway. These are entries that this
// node created as the leader of their term, after their predecessor, with a commit index that
// it knew as that leader. If the leader then fails to write an entry, or crashes, there is no
// other entry with the same index and term: raft steps down after a failed write, and no node
// leads twice in a term. The next leader may or may not commit the entry, so its outcome is
// unknown (failure.FromRaft).
type parallelAppend struct {
	send func(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error
	// commit returns the commit index, or 0 unless this node leads in the term: entries that
	// another leader has committed may differ from those that a follower has from this one.
	// nil: there are no parallel appends.
	commit atomic.Pointer[func(term uint64) uint64]

	mu    sync.Mutex
	peers map[raft.ServerID]*appendPeer
	calls sync.WaitGroup
}

// appendPeer is the last entry that a peer has acknowledged, and the data for sending the next
// ones.
type appendPeer struct {
	target    raft.ServerAddress
	header    raft.RPCHeader
	term      uint64 // term in which it acknowledged the last entry
	last      uint64 // index of the last acknowledged entry
	entryTerm uint64 // term of that entry
	asked     uint64 // index of the last entry that raft wanted to send to it
	before    uint64 // value of last before the latest call

	call *appendCall // in progress; nil if there is none

	told, wants uint64 // commit index that the peer knows, and that it waits for
	telling     bool
}

// appendCall is the sending of entries up to last.
type appendCall struct {
	last uint64
	done chan struct{}
	err  error // valid once done is closed
}

func newParallelAppend() *parallelAppend {
	return &parallelAppend{peers: map[raft.ServerID]*appendPeer{}}
}

// entries sends the entries that the leader is about to write to those followers that have all
// earlier ones. It sends nothing if this node is a follower, even if the entries are ones that
// it once created itself.
func (a *parallelAppend) entries(entries []*raft.Log) {
	commit := a.commit.Load()
	if commit == nil || len(entries) == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand }) {
		// Raft acts on some of these as soon as they are written. One of them starts each term.
		// After a membership change, a member that returns may have lost its entries.
		a.peers = map[raft.ServerID]*appendPeer{}
		return
	}
	committed := (*commit)(entries[0].Term)
	if committed == 0 {
		return // a follower, or a leader that has not committed anything yet
	}
	entries = entries[:firstPart(entries)] // raft sends the rest
	first, last := entries[0], entries[len(entries)-1]
	for id, p := range a.peers {
		if p.call != nil || p.term != first.Term || p.last != first.Index-1 || p.asked < p.before {
			continue // it is busy or lags, or raft has stopped sending to it because it is no longer a member
		}
		p.before, p.call = p.last, &appendCall{last: last.Index, done: make(chan struct{})}
		request := &raft.AppendEntriesRequest{
			RPCHeader: p.header, Term: p.term,
			PrevLogEntry: p.last, PrevLogTerm: p.entryTerm, Entries: entries, LeaderCommitIndex: min(committed, last.Index),
		}
		call := p.call
		a.calls.Go(func() { a.sendAhead(id, p, call, request) })
	}
}

func (a *parallelAppend) sendAhead(id raft.ServerID, p *appendPeer, call *appendCall, request *raft.AppendEntriesRequest) {
	stack.Grow()
	var response raft.AppendEntriesResponse
	call.err = a.send(id, p.target, request, &response)
	a.mu.Lock()
	defer a.mu.Unlock()
	if p.call = nil; call.err == nil {
		a.note(id, p, request, &response)
	}
	close(call.done)
}

// awaitLater waits for a parallel append in progress, and reports whether the peer has acknowledged
// entries after index in the term.
func (a *parallelAppend) awaitLater(id raft.ServerID, term, index uint64) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.peers[id]
	if p == nil {
		return false, nil
	}
	if call := p.call; call != nil {
		a.mu.Unlock()
		<-call.done // the connection has a deadline
		a.mu.Lock()
		if call.err != nil {
			return false, call.err
		}
	}
	return p.term == term && p.last > index, nil
}

// tell sends the current commit index to a peer once the peer has the entries.
func (a *parallelAppend) tell(id raft.ServerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	commit := a.commit.Load()
	if p := a.peers[id]; p != nil && commit != nil {
		p.wants = max(p.wants, (*commit)(p.term))
		a.tellNow(id, p)
	}
}

// tellNow sends the commit index that a peer waits for, unless the peer knows it or cannot be
// told yet.
func (a *parallelAppend) tellNow(id raft.ServerID, p *appendPeer) {
	if p.telling || p.told >= p.wants || p.last < p.wants || (*a.commit.Load())(p.term) < p.wants {
		return
	}
	p.telling = true
	target, request := p.target, &raft.AppendEntriesRequest{
		RPCHeader: p.header, Term: p.term,
		PrevLogEntry: p.last, PrevLogTerm: p.entryTerm, LeaderCommitIndex: p.wants,
	}
	a.calls.Go(func() {
		var response raft.AppendEntriesResponse
		err := a.send(id, target, request, &response)
		a.mu.Lock()
		defer a.mu.Unlock()
		if p.telling = false; err == nil && response.Success {
			p.told = max(p.told, request.LeaderCommitIndex)
			a.tellNow(id, p)
		}
	})
}

// answered records the answer of a peer to an append that raft sent.
func (a *parallelAppend) answered(id raft.ServerID, target raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.peers[id]
	if len(request.Entries) == 0 {
		if p != nil && !response.Success {
			p.term = 0
		}
		return
	}
	if p == nil {
		p = &appendPeer{}
		a.peers[id] = p
	}
	if p.call == nil {
		p.target, p.header = target, request.RPCHeader
		a.note(id, p, request, response)
	}
}

func (a *parallelAppend) note(id raft.ServerID, p *appendPeer, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) {
	last := request.Entries[len(request.Entries)-1]
	switch {
	case request.Term < p.term:
	case !response.Success || response.Term != request.Term:
		p.term = 0 // forget its position; raft will determine it
	case request.Term > p.term || last.Index > p.last:
		if request.Term > p.term {
			p.told, p.wants = 0, 0
		}
		p.term, p.last, p.entryTerm = request.Term, last.Index, last.Term
		p.told = max(p.told, request.LeaderCommitIndex)
		a.tellNow(id, p)
	}
}

// rest returns the part of raft's request that is left to send, or nil if the peer has
// acknowledged all of it. It waits for a parallel append in progress. If that fails, the
// request fails too.
func (a *parallelAppend) rest(id raft.ServerID, request *raft.AppendEntriesRequest) (*raft.AppendEntriesRequest, error) {
	if len(request.Entries) == 0 {
		return request, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.peers[id]
	if p == nil {
		return request, nil
	}
	first := request.Entries[0].Index
	p.asked = first + uint64(len(request.Entries)) - 1
	if call := p.call; call != nil && p.term == request.Term && p.last < p.asked && first <= call.last {
		a.mu.Unlock()
		<-call.done // the connection has a deadline
		a.mu.Lock()
		if call.err != nil {
			return nil, call.err
		}
	}
	if p.term != request.Term || p.last < first {
		return request, nil
	}
	has := min(p.last-first+1, uint64(len(request.Entries)))
	same := request.Entries[has-1]
	switch {
	case same.Term != request.Term:
		// The peer did not acknowledge this entry in the current term. After a pause, raft may
		// send a request of an old term with entries that a later leader has replaced.
		return request, nil
	case has == uint64(len(request.Entries)):
		return nil, nil
	}
	left := *request
	left.PrevLogEntry, left.PrevLogTerm = same.Index, same.Term
	left.Entries = request.Entries[has:]
	return &left, nil
}
