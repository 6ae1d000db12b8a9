package raftnet

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends each follower an empty append after every CommitTimeout, even if the follower already
// knows the commit index. The timeout must be short, because followers apply the last write only
// then. So an idle cluster would exchange hundreds of messages per second.
//
// Instead, the transport parks raft's call once the follower has acknowledged that the whole log is
// committed. Until there are new entries, the parked append is sent in place of each heartbeat. It
// tells the follower that its state is still current, which a heartbeat does not.

// parkLimit bounds how long a call is parked, because raft does not tell the transport when it
// stops replicating.
const parkLimit = 2 * time.Second

// idlePeers holds the parked appends. The zero value is ready to use.
type idlePeers struct {
	awake atomic.Int32 // callers of StayAwake

	mu     sync.Mutex
	last   uint64 // index of the entry that was stored last
	parked map[raft.ServerID]*parkedAppend
}

type parkedAppend struct {
	request raft.AppendEntriesRequest
	woken   chan struct{}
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
	i.parked[id] = &parkedAppend{*request, make(chan struct{})}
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

// wakeAll needs the lock.
func (i *idlePeers) wakeAll() {
	for _, p := range i.parked {
		close(p.woken)
	}
	clear(i.parked)
}

// appendEmpty sends an append without entries, and parks the call if the peer then knows everything.
func (t *Transport) appendEmpty(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := t.appendPart(id, target, args, resp); err != nil || !resp.Success {
		return err
	}
	if args.LeaderCommitIndex < args.PrevLogEntry || IsPartial(args) || !t.waitWhileIdle(id, args) {
		return nil
	}
	// Raft renews the leader's lease when this call succeeds, so the old answer is not enough.
	if answered, err := t.parallel.awaitLater(id, args.Term, args.PrevLogEntry); answered || err != nil {
		return err
	}
	return t.appendPart(id, target, args, resp)
}

// waitWhileIdle parks an append, and reports whether it did.
func (t *Transport) waitWhileIdle(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	p := t.idle.park(id, args)
	if p == nil {
		return false
	}
	defer t.idle.wake(id, p)
	if wanted := t.away.wanted.Load(); wanted == nil || !(*wanted)(id, args.Term) {
		return false
	}
	select {
	case <-p.woken:
	case <-time.After(parkLimit):
	}
	return true
}

// heartbeat sends a heartbeat, or the parked append in its place.
func (t *Transport) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if p := t.idle.get(id); p != nil && p.request.Term == args.Term {
		request := p.request
		err := t.appendPart(id, target, &request, resp)
		if err == nil && resp.Success {
			return nil
		}
		t.idle.wake(id, p) // raft finds out what the peer lacks
		if err != nil {
			return err
		}
		// The peer may only have lost entries, but raft takes a refused heartbeat for the end of its term.
	}
	return t.appendPart(id, target, args, resp)
}

// StayAwake ends all parked appends, and parks none until done is called. Raft waits for an empty
// append when it transfers leadership, and when it shuts down.
func (t *Transport) StayAwake() (done func()) {
	t.idle.awake.Add(1)
	t.idle.mu.Lock()
	defer t.idle.mu.Unlock()
	t.idle.wakeAll()
	return func() { t.idle.awake.Add(-1) }
}
