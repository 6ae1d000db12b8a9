package raftnet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Pipelines make commits faster. A pipeline is a connection on which the leader sends new log entries to a
// follower at once, while it is still writing them to its own disk (Raft dissertation, 10.2.1 and 10.2.2).
// Raft alone would first wait for that write, and for the follower's answer to the previous append.
//
// Raft does not know about pipelines. When raft later asks the transport to send the same entries, the
// transport returns the answer that the follower gave on the pipeline. So raft still decides when an entry is
// committed, and counts the leader toward the majority only after the leader's own write.
//
// Sending early is safe even if the leader never stores the entry. For example, the leader sends entry 10 of term
// 3, and then crashes or fails to write it. Raft's safety requires only that no different entry 10 of term 3 ever
// exists. None can: raft steps down after a failed write, no node leads twice in one term, and a pipeline carries
// only the leader's own new entries, in order. A lost append does no harm either, because a follower refuses any
// append that would leave a gap in its log.

// tailBytes bounds the newest entries that are kept for pipelines. A peer that lags more is served
// from the log; see extend.
const tailBytes = 2 * partBytes

// maxCalls bounds the appends in a pipeline: a window with entries, two without, and raft's own.
const maxCalls = 4 * pace.MaxOverlap

// pipelines holds a leader's pipeline to each peer.
type pipelines struct {
	t *Transport

	mu     sync.Mutex
	peers  map[raft.ServerID]*pipeline // nil once closed
	tail   []*raft.Log                 // consecutive entries of one term, without member lists
	weight int                         // the sum of sizeOf in tail
}

// pipeline is a connection that carries the appends of one term to one peer, in order. It ends
// at its first error.
type pipeline struct {
	id     raft.ServerID
	target raft.ServerAddress
	header raft.RPCHeader
	term   uint64
	queue  chan *appendCall
	end    context.CancelCauseFunc

	// pipelines.mu guards the rest.
	answered sync.Cond
	err      error         // why it has ended
	calls    []*appendCall // not answered yet, oldest first
	loaded   int           // those of calls that have entries
	work     time.Duration // see pace.Work
	batch    int           // the most entries in the next append; see raftBatch

	sent    raftlog.Position // where the peer's log ends if it accepts all calls
	acked   uint64           // up to where it has accepted the leader's log
	merged  uint64           // up to where merge has sent entries again
	refused bool             // the last answer; raft is looking for the end of the common log

	told, wants uint64 // the commit index that was sent, and the one that the peer waits for
	confirm     bool   // a read round waits for another append
}

func newPipelines(t *Transport) *pipelines {
	return &pipelines{t: t, peers: map[raft.ServerID]*pipeline{}}
}

// storing sends the entries that this node is about to write, if it has just created them as
// the leader.
func (ps *pipelines) storing(entries []*raft.Log) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	leads := ps.t.commitIn(entries[0].Term) > 0
	for _, e := range entries {
		// Raft adopts a member list even if it cannot write it, so only raft may send one.
		if !leads || e.Type == raft.LogConfiguration {
			ps.tail, ps.weight = nil, 0
		} else {
			ps.keep(new(*e)) // e is part of a future, which holds the results
		}
	}

	for id, p := range ps.peers {
		if len(p.calls) == 0 && !ps.t.unreachable.isWanted(id, p.term) {
			p.end(errDeposed)
			delete(ps.peers, id)
		}
		ps.advance(p)
	}
}

// keep adds an entry to the tail.
func (ps *pipelines) keep(e *raft.Log) {
	if n := len(ps.tail); n > 0 && (ps.tail[n-1].Index+1 != e.Index || ps.tail[n-1].Term != e.Term) {
		ps.tail, ps.weight = nil, 0
	}
	ps.tail, ps.weight = append(ps.tail, e), ps.weight+sizeOf(e)
	for ps.weight > tailBytes && len(ps.tail) > 1 {
		ps.weight -= sizeOf(ps.tail[0])
		ps.tail[0], ps.tail = nil, ps.tail[1:]
	}
}

// after returns up to most entries of the term that follow an index, if the tail and the log
// still have them.
func (ps *pipelines) after(term, index uint64, most int) []*raft.Log {
	if len(ps.tail) == 0 ||
		ps.tail[0].Term != term ||
		index+1 < ps.tail[0].Index ||
		index < ps.t.retention.compacted.Load() {
		return nil
	}
	rest := ps.tail[min(index+1-ps.tail[0].Index, uint64(len(ps.tail))):]
	rest = rest[:min(len(rest), most)]
	return slices.Clone(rest[:firstPart(rest)])
}

// batchAfter returns how many entries an append of raft after the index should have. It returns 0
// if that append needs no more entries, because the pipeline is new or has sent the next one.
func (ps *pipelines) batchAfter(id raft.ServerID, term, index uint64) int {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	p := ps.peers[id]
	if p == nil || p.term != term || p.err != nil || p.sent.Index > index {
		return 0
	}
	return p.batch
}

// windows returns two limits on the appends (AppendEntries requests) that may be in flight to the peer: first for
// appends with entries, and then for empty appends.
//
// The peer syncs its disk once for each append with entries. So the first limit grows with the number of syncs that
// the peer can do during one network round trip. Further appends would only wait in the peer's queue.
func (ps *pipelines) windows(p *pipeline) (loaded, empty int) {
	roundTrip := ps.t.RoundTrips.To(p.id)
	loaded, empty = 1, 1
	if gap := pace.Gap(roundTrip, p.work/2); gap > 0 { // half, to absorb bursts
		loaded = 2 + int(roundTrip/gap)
	}
	if pace.Gap(roundTrip, 0) > 0 {
		empty = 2 * pace.MaxOverlap
	}
	return loaded, empty
}

// advance sends what the peer lacks or waits for, if its windows have room.
func (ps *pipelines) advance(p *pipeline) {
	if p.err != nil || p.sent.Index == 0 {
		return
	}

	loaded, empty := ps.windows(p)
	var entries []*raft.Log
	if p.loaded == 0 || p.loaded < loaded && !ps.isLate(p, p.calls[0]) {
		entries = ps.after(p.term, p.sent.Index, p.batch)
	}

	awaited := p.confirm || p.told < p.wants && p.wants <= p.sent.Index
	if len(entries) == 0 && (!awaited || len(p.calls)-p.loaded >= empty) {
		return
	}

	if commit := ps.t.commitIn(p.term); commit > 0 && ps.t.unreachable.isWanted(p.id, p.term) {
		p.push(&raft.AppendEntriesRequest{
			RPCHeader:         p.header,
			Term:              p.term,
			PrevLogEntry:      p.sent.Index,
			PrevLogTerm:       p.sent.Term,
			Entries:           entries,
			LeaderCommitIndex: commit,
		})
	}
}

// push queues an append.
func (p *pipeline) push(request *raft.AppendEntriesRequest) *appendCall {
	c := &appendCall{
		request: request,
		last:    raftlog.Position{Index: request.PrevLogEntry, Term: request.PrevLogTerm},
		queued:  time.Now(),
	}

	if n := len(request.Entries); n > 0 {
		c.last = raftlog.Position{Index: request.Entries[n-1].Index, Term: request.Entries[n-1].Term}
		p.loaded++
	}
	if !p.refused && c.last.Index > p.sent.Index {
		p.sent = c.last
	}

	p.told, p.confirm = max(p.told, min(request.LeaderCommitIndex, c.last.Index)), false
	p.calls = append(p.calls, c)
	select {
	case p.queue <- c:
	default: // the windows prevent this
		p.end(errNotTaken)
	}
	return c
}

// answer records the answer to the oldest call.
func (ps *pipelines) answer(p *pipeline) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	c := p.calls[0]
	p.calls, c.answered = slices.Delete(p.calls, 0, 1), true
	if len(c.request.Entries) > 0 {
		p.loaded--
		p.work = pace.Work(p.work, time.Since(c.queued), ps.t.RoundTrips.To(p.id))
	}

	p.refused = !c.response.Success || c.response.Term != p.term
	if p.refused {
		p.sent = raftlog.Position{}
		p.acked = 0
		p.told = 0
	} else {
		p.acked = max(p.acked, c.last.Index)
		if p.acked > p.sent.Index {
			p.sent = c.last
		}
	}

	if !p.refused && time.Since(c.queued) < partsTime {
		p.batch = max(p.batch, 2*len(c.request.Entries))
	}
	if !p.refused && p.loaded > 2 && p.merged <= c.last.Index && ps.isLate(p, c) {
		ps.merge(p, c.last)
	}

	ps.advance(p)
	p.answered.Broadcast()
}

// isLate reports whether a call has waited for the peer at least as long as for the network.
func (ps *pipelines) isLate(p *pipeline, c *appendCall) bool {
	return time.Since(c.queued) >= 2*ps.t.RoundTrips.To(p.id)
}

// merge helps a follower with a slow disk to catch up. Suppose that five appends (AppendEntries requests) are
// waiting for the follower, which would sync its disk once for each. merge resends the entries of all five as
// a single request, on another connection, so the follower stores them with one sync. When the follower gets
// to the five appends, it already has their entries, and answers without writing.
//
// acked is the last entry that the follower has confirmed.
func (ps *pipelines) merge(p *pipeline, acked raftlog.Position) {
	entries := ps.after(p.term, acked.Index, int(p.sent.Index-acked.Index))
	p.merged = p.sent.Index
	if len(entries) > 0 {
		request := &raft.AppendEntriesRequest{
			RPCHeader:    p.header,
			Term:         p.term,
			PrevLogEntry: acked.Index,
			PrevLogTerm:  acked.Term,
			Entries:      entries,
		}
		ps.t.calls.Go(func() { _ = ps.t.appendAside(p.id, p.target, request, &raft.AppendEntriesResponse{}) })
	}
}

// send sends an append for raft, and waits for the answer.
func (ps *pipelines) send(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	p := ps.peers[id]
	switch {
	case ps.peers == nil:
		return raft.ErrTransportShutdown
	case p != nil && p.term > args.Term, ps.t.isMuted(args.Term):
		return errDeposed
	case p == nil || p.err != nil || p.term < args.Term || p.target != target:
		if p != nil {
			p.end(errDeposed)
		}
		p = ps.open(id, target, args)
		ps.peers[id] = p
	}

	c := p.push(args)
	ps.advance(p)
	for !c.answered {
		if p.err != nil {
			return p.err
		}
		p.answered.Wait() // the connection has deadlines
	}

	*resp = c.response
	return nil
}

// awaitAck returns up to where the peer has accepted the log in the term. If the entry after
// index is in flight, it waits for that answer first, but not for later ones.
func (ps *pipelines) awaitAck(id raft.ServerID, term, index uint64) (acked uint64, err error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	p := ps.peers[id]
	if p == nil || p.term != term || p.err != nil {
		return 0, nil
	}

	for p.acked <= index && index < p.sent.Index {
		if p.err != nil {
			return 0, p.err
		}
		p.answered.Wait()
	}
	return p.acked, nil
}

// tell sends the commit index to a peer that waits for an entry, to answer a client. Raft would
// tell it only with the next entries, or after a while.
func (ps *pipelines) tell(id raft.ServerID) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p := ps.peers[id]; p != nil {
		p.wants = max(p.wants, ps.t.commitIn(p.term))
		ps.advance(p)
	}
}

// confirm sends an append to each distant voter, for a read round. Raft's next heartbeat would
// first wait for the answer to its last one.
func (ps *pipelines) confirm(servers []raft.Server) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, s := range servers {
		if p := ps.peers[s.ID]; p != nil && s.Suffrage == raft.Voter && pace.Gap(ps.t.RoundTrips.To(s.ID), 0) > 0 {
			p.confirm = true
			ps.advance(p)
		}
	}
}

// close ends all pipelines, and allows no new ones.
func (ps *pipelines) close() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.peers {
		p.end(raft.ErrTransportShutdown)
	}
	ps.peers = nil
}
