package raftnet

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// This file reduces the traffic in an idle cluster. After every CommitTimeout, raft sends each follower an
// append without entries, to tell it the commit index. CommitTimeout must be short, so that followers apply
// the last write soon. An idle cluster would therefore exchange hundreds of messages per second.
//
// So once a follower knows that the whole log is committed, the transport blocks ("parks") raft's call until
// there are new entries. Meanwhile it sends a copy of the parked append in place of each heartbeat. The copy
// carries the commit index, which a heartbeat lacks, so the follower knows that its state is still current.
//
// The leader does not park calls to a follower whose heartbeat timeout is shorter than the leader's own. The
// leader's heartbeats alone might be too rare for such a follower, which would then start an election. Each
// follower reports its timeout in its answers.

// parkLimit bounds the time between two appends to a peer, however long the heartbeat timeout is.
const parkLimit = 2 * time.Second

// idlePeers holds the parked appends. The zero value is ready to use.
type idlePeers struct {
	awake   atomic.Int32 // callers of StayAwake
	timeout atomic.Int64 // this node's heartbeat timeout; 0 until Attach

	mu     sync.Mutex
	last   uint64 // index of the entry that was stored last
	parked map[raft.ServerID]*parkedAppend
}

type parkedAppend struct {
	request raft.AppendEntriesRequest
	woken   chan struct{}
	overdue *time.Timer // ends the call unless heartbeats are answered
}

// limit returns how long a call stays parked without an answered heartbeat. After that time, the call sends
// its append on the pipeline's connection, early enough to keep the peer from starting an election.
func (i *idlePeers) limit() time.Duration { return min(time.Duration(i.timeout.Load())/3, parkLimit) }

// stateTimeout adds this node's heartbeat timeout to the answer to an empty append. It takes
// the place of the node's address, which raft does not read in answers.
func (t *Transport) stateTimeout(rpc *raft.RPC) {
	from, to := make(chan raft.RPCResponse, 1), rpc.RespChan
	rpc.RespChan = from
	go func() {
		select {
		case answer := <-from:
			if resp, ok := answer.Response.(*raft.AppendEntriesResponse); ok {
				resp.Addr = []byte(time.Duration(t.idle.timeout.Load()).String())
			}
			to <- answer // buffered
		case <-t.closed:
		}
	}()
}

// heartbeatsSuffice reports whether the peer that answered has at least this node's heartbeat timeout. Older
// releases do not report their timeout.
func (i *idlePeers) heartbeatsSuffice(resp *raft.AppendEntriesResponse) bool {
	timeout, err := time.ParseDuration(string(resp.Addr))
	return err == nil && int64(timeout) >= i.timeout.Load()
}

// park registers an empty append. It returns nil if raft has other work for the peer.
func (i *idlePeers) park(id raft.ServerID, request *raft.AppendEntriesRequest) *parkedAppend {
	i.mu.Lock()
	defer i.mu.Unlock()
	if request.PrevLogEntry != i.last || i.parked[id] != nil || i.awake.Load() > 0 {
		return nil
	}
	if i.parked == nil {
		i.parked = map[raft.ServerID]*parkedAppend{}
	}
	i.parked[id] = &parkedAppend{*request, make(chan struct{}), time.NewTimer(i.limit())}
	return i.parked[id]
}

func (i *idlePeers) get(id raft.ServerID) *parkedAppend {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.parked[id]
}

// wake ends p if it is still parked.
func (i *idlePeers) wake(id raft.ServerID, p *parkedAppend) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.parked[id] == p {
		close(p.woken)
		delete(i.parked, id)
	}
}

// stored ends all parked appends, because the log now ends at last.
func (i *idlePeers) stored(last uint64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.last = last
	i.wakeAll()
}

// interrupt ends all parked appends.
func (i *idlePeers) interrupt() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.wakeAll()
}

// wakeAll needs the lock.
func (i *idlePeers) wakeAll() {
	for _, p := range i.parked {
		close(p.woken)
	}
	clear(i.parked)
}

// appendEmpty sends an append without entries, and parks the call if the peer then knows
// everything.
func (t *Transport) appendEmpty(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := skipStale(func() error { return t.pipelines.send(id, target, args, resp) }); err != nil || !resp.Success {
		return err
	}
	t.accepted(id, args)

	if !t.idle.heartbeatsSuffice(resp) {
		if IsPartial(args) { // appends stay partial until other voters answer, and their heartbeats are too rare for this peer
			t.idle.interrupt()
		}
		return nil
	}

	if args.LeaderCommitIndex < args.PrevLogEntry || IsPartial(args) || !t.waitWhileIdle(id, args) {
		return nil
	}

	// Raft renews the leader's lease when this call succeeds, so the old answer is not enough.
	return t.appendNext(id, target, args, resp)
}

// waitWhileIdle parks an append, and reports whether it did.
func (t *Transport) waitWhileIdle(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	p := t.idle.park(id, args)
	if p == nil {
		return false
	}
	defer t.idle.wake(id, p)

	if wanted := t.unreachable.wanted.Load(); wanted == nil || !(*wanted)(id, args.Term) {
		return false
	}

	select {
	case <-p.woken:
	case <-p.overdue.C:
	}
	return true
}

// heartbeat sends a heartbeat, or the parked append in its place.
func (t *Transport) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if p := t.idle.get(id); p != nil && p.request.Term == args.Term {
		if leads := t.leads.Load(); leads != nil && !(*leads)(args.Term) {
			t.idle.wake(id, p) // raft only stops the heartbeats once the call has returned
		}

		request := p.request
		err := t.appendAside(id, target, &request, resp)
		if err == nil && resp.Success {
			p.overdue.Reset(t.idle.limit())
			return nil
		}

		t.idle.wake(id, p) // raft finds out what the peer lacks
		if err != nil {
			return err
		}
		// The peer may only have lost entries, but raft takes a refused heartbeat for the end
		// of its term.
	}
	return t.appendAside(id, target, t.tellProgress(id, args), resp)
}

// StayAwake ends all parked appends, and parks none until done is called. Raft waits for an empty
// append when it transfers leadership, and when it shuts down.
func (t *Transport) StayAwake() (done func()) {
	t.idle.awake.Add(1)
	t.idle.interrupt()
	return func() { t.idle.awake.Add(-1) }
}
