package raftnet

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// unreachablePeers tracks which peers do not answer, so that they get log entries as soon as they are back. The
// transport does not let an append (AppendEntries request) to such a peer fail, but holds it back. Raft keeps
// sending heartbeats meanwhile, and the append goes out as soon as the peer answers one.
//
// If the appends failed, raft would double its pause after each one, up to 10 s (replicateTo in
// replication.go). A restarted peer could then get no entries for 10 s. Meanwhile it would serve outdated
// data, and could not help to commit writes.
type unreachablePeers struct {
	// wanted reports whether this node still leads in the term and the peer is a member. nil: no
	// append waits.
	wanted atomic.Pointer[func(id raft.ServerID, term uint64) bool]

	mu    sync.Mutex
	peers map[raft.ServerID]absence
	log   hclog.Logger
}

// absence records that a peer did not answer in a term. It says nothing about later terms, because
// this node may not have led in between.
type absence struct {
	term   uint64
	since  time.Time
	logged bool
	back   chan struct{} // closed when the peer is reached again
}

// awayTick is the interval at which a waiting append checks whether it is still wanted.
const awayTick = 50 * time.Millisecond

// awaySnapshot limits how long a snapshot waits, because it retains the log and deleted rows.
const awaySnapshot = 30 * time.Second

func newUnreachablePeers() *unreachablePeers {
	return &unreachablePeers{peers: map[raft.ServerID]absence{}, log: hclog.NewNullLogger()}
}

func (a *unreachablePeers) setLogger(log hclog.Logger) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.log = log
}

// note records the result of a call to the peer in the term. It warns once if the peer is away for
// longer than a restart takes.
func (a *unreachablePeers) note(id raft.ServerID, term uint64, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, gone := a.peers[id]
	switch {
	case err != nil && last.term < term: // appends of an older term notice that they are no longer wanted
		a.peers[id] = absence{term: term, since: time.Now(), back: make(chan struct{})}
	case err != nil && last.term == term && gone && !last.logged && time.Since(last.since) >= pace.RestartTime:
		last.logged = true
		a.peers[id] = last
		a.log.Warn("a member gets no log entries; start it, check its network, or remove it", "node", id, "reason", err)
	case err == nil && gone:
		close(last.back)
		delete(a.peers, id)
	}
}

// await returns when the peer seems reachable, when the call is no longer wanted, or after limit. 0
// means no limit.
func (a *unreachablePeers) await(id raft.ServerID, term uint64, limit time.Duration) {
	a.mu.Lock()
	last := a.peers[id]
	a.mu.Unlock()
	wanted := a.wanted.Load()
	if last.term != term || wanted == nil {
		return
	}

	tick := time.NewTicker(awayTick)
	defer tick.Stop()

	for start := time.Now(); (*wanted)(id, term) && (limit == 0 || time.Since(start) < limit); {
		select {
		case <-last.back:
			return
		case <-tick.C:
		}
	}
}

// isWanted calls wanted. Without that, every call is wanted.
func (a *unreachablePeers) isWanted(id raft.ServerID, term uint64) bool {
	wanted := a.wanted.Load()
	return wanted == nil || (*wanted)(id, term)
}

// has reports whether the last call to the peer in the term got no answer.
func (a *unreachablePeers) has(id raft.ServerID, term uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, gone := a.peers[id]
	return gone && last.term == term
}

// IsHeartbeat reports whether an append is a heartbeat. Raft sends heartbeats concurrently with the
// entries, even to an unreachable peer.
func IsHeartbeat(r *raft.AppendEntriesRequest) bool {
	return len(r.Entries) == 0 && r.PrevLogEntry == 0 && r.LeaderCommitIndex == 0
}
