package raftnet

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"
)

// A node that is new or was away for long receives the whole state as a snapshot. Clients must
// not notice this, so the leader sends at most sendRate, to all such nodes together.
//
// The node also has to catch up eventually. If raft compacted the log entries that the node
// needs after the snapshot, it would need another snapshot, forever if writes never pause. So
// the leader retains the log that follows a snapshot in progress, and then the entries that the
// node has not acknowledged yet, until it acknowledges nothing for retainAfter. If the retained
// log grows larger than the snapshot, a new snapshot would be faster, and the log is released.
const (
	sendRate    = 24 << 20 // bytes/s
	sendChunk   = 256 << 10
	retainAfter = 10 * time.Second
)

// MinRetained is how many bytes of log entries may always be retained.
const MinRetained = 64 << 20

// retention manages the leader's snapshots in progress and the log retained for them.
type retention struct {
	pace      *rate.Limiter
	logged    atomic.Uint64 // total bytes of log entries since the start
	compacted atomic.Uint64 // the index up to which the log was last compacted

	keeps atomic.Bool // avoids the lock if nothing is retained
	mu    sync.Mutex
	kept  map[raft.ServerID]*retainedLog // by the node that needs it
	sends map[raft.ServerID]int          // number of snapshots in progress
}

// retainedLog is the retained log from an index on.
type retainedLog struct {
	from   uint64
	passed uint64    // total bytes of log entries up to from, since the start
	most   uint64    // maximum number of bytes of log entries to retain
	until  time.Time // zero during the snapshot
}

func newRetention() *retention {
	return &retention{
		pace:  rate.NewLimiter(sendRate, sendChunk),
		kept:  map[raft.ServerID]*retainedLog{},
		sends: map[raft.ServerID]int{},
	}
}

// begin retains the log that follows a snapshot, until end is called and retainAfter has passed.
// It also retains the last entry of the snapshot, which raft reads once there is a newer
// snapshot.
func (s *retention) begin(to raft.ServerID, snapshot uint64, bytes int64) (end func()) {
	k := &retainedLog{from: snapshot, passed: s.logged.Load(), most: max(uint64(bytes), MinRetained)}
	s.mu.Lock()
	defer s.mu.Unlock()

	s.kept[to] = k
	s.keeps.Store(true)
	s.sends[to]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		k.until = time.Now().Add(retainAfter)
		s.sends[to]--
		if s.sends[to] == 0 {
			delete(s.sends, to)
		}
	}
}

// busy reports whether a snapshot is being sent to the node.
func (s *retention) busy(to raft.ServerID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sends[to] > 0
}

// acknowledged records that a node has these entries, so that the log before the last of them
// can be released.
func (s *retention) acknowledged(by raft.ServerID, entries []*raft.Log) {
	if len(entries) == 0 || !s.keeps.Load() {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	k := s.kept[by]
	if k == nil || k.until.IsZero() {
		return
	}

	for _, e := range entries {
		k.passed += uint64(len(e.Data))
	}

	k.from = max(k.from, entries[len(entries)-1].Index)
	k.until = time.Now().Add(retainAfter)
}

// deletable returns the index up to which the log may be compacted, at most last.
func (s *retention) deletable(last uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for to, k := range s.kept {
		// passed may be too high, because entries from before the snapshot may be sent too.
		if logged := s.logged.Load(); logged > k.passed+k.most || !k.until.IsZero() && time.Now().After(k.until) {
			delete(s.kept, to)
		} else {
			last = min(last, k.from-1)
		}
	}
	s.keeps.Store(len(s.kept) > 0)
	return last
}

// retainingLog is the log that raft uses. It also appends new entries to the followers, and on
// compaction it retains what other nodes still need. Code that must delete entries uses the log
// below it.
type retainingLog struct {
	raft.LogStore
	retention *retention
	storing   func([]*raft.Log) // called before entries are stored
	stored    func(error)       // and afterwards
}

// StoreLogs passes copies of the entries to the log below, which may cache them. A leader's
// entries are part of raft's futures, so caching them would keep the results of all commands in
// memory.
func (l retainingLog) StoreLogs(entries []*raft.Log) error {
	l.storing(entries)
	copies := make([]raft.Log, len(entries))
	own := make([]*raft.Log, len(entries))
	for i, e := range entries {
		l.retention.logged.Add(uint64(len(e.Data)))
		copies[i] = *e
		own[i] = &copies[i]
	}
	err := l.LogStore.StoreLogs(own)
	l.stored(err)
	return err
}

func (l retainingLog) DeleteRange(first, last uint64) error {
	if end, err := l.LastIndex(); err != nil {
		return err
	} else if last < end { // a compaction, not a truncation
		last = l.retention.deletable(last)
		l.retention.compacted.Store(last)
	}
	return l.LogStore.DeleteRange(first, last)
}

// InstallSnapshot sends a snapshot to a lagging node.
//
// Raft does not know what the pipeline has sent, and a peer that is past the snapshot would go
// back to it. So an empty append first asks whether the peer has the snapshot's last entry. A
// refusal also stops the pipeline.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	t.unreachable.await(id, args.Term, awaySnapshot)
	defer t.retention.begin(id, args.LastLogIndex, args.Size)()

	if t.commitIn(args.Term) > 0 {
		question := &raft.AppendEntriesRequest{
			RPCHeader:    args.RPCHeader,
			Term:         args.Term,
			PrevLogEntry: args.LastLogIndex,
			PrevLogTerm:  args.LastLogTerm,
		}

		var answer raft.AppendEntriesResponse
		if err := skipStale(func() error {
			return t.pipelines.send(id, target, question, &answer)
		}); err != nil || answer.Success {
			resp.Term, resp.Success = answer.Term, answer.Success
			return err
		}
	} else if leads := t.leads.Load(); leads != nil && !(*leads)(args.Term) {
		return errDeposed
	}

	return t.NetworkTransport.InstallSnapshot(id, memberAddress(id, target), args, resp, paced{data, t.retention.pace})
}

// paced limits the rate of a reader to sendRate.
type paced struct {
	io.Reader
	pace *rate.Limiter
}

func (r paced) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), sendChunk)])
	_ = r.pace.WaitN(context.Background(), n) // fails only for n > sendChunk
	return n, err
}
