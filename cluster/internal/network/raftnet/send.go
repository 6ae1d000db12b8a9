package raftnet

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/time/rate"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
)

// A node that is new or was away for long receives the whole state as a snapshot. Clients must
// not notice this, so the leader limits the rate, for all such nodes together.
const (
	// DefaultSendRate stays below 1 Gbit/s. On a link that is full, each write waits in its queue.
	DefaultSendRate = 96 << 20 // bytes/s
	// MinSendRate leaves room for dozens of receivers within raft's deadline for a snapshot, which
	// requires 26 kB/s.
	MinSendRate = 1 << 20

	sendChunk = 256 << 10
)

var errUnwanted = errors.New("this node no longer leads, or the peer is no longer a member")

// sender holds the snapshots that this node sends.
type sender struct {
	pace *rate.Limiter
	log  hclog.Logger

	// transfers has the newest *transfer of each raft.ServerID, until the peer has caught up.
	transfers sync.Map
}

// transfer is the leader's side of one snapshot.
type transfer struct {
	tracker
	term  uint64
	began time.Time
}

func newSender() *sender {
	return &sender{pace: rate.NewLimiter(DefaultSendRate, sendChunk), log: hclog.NewNullLogger()}
}

// begin registers a transfer to the peer.
func (s *sender) begin(to raft.ServerID, term uint64) *transfer {
	tr := &transfer{
		tracker: tracker{log: s.log.With("peer", to), message: "sending the whole state"},
		term:    term,
		began:   time.Now(),
	}
	s.transfers.Store(to, tr)
	return tr
}

// find returns the newest transfer to the peer and its progress, or zero values.
func (s *sender) find(to raft.ServerID) (*transfer, Progress) {
	value, ok := s.transfers.Load(to)
	if !ok {
		return nil, Progress{}
	}

	tr := value.(*transfer)
	progress, _ := tr.get()
	return tr, progress
}

// SendSnapshots configures how this node sends snapshots: the rate limit, and the logger for their progress.
// Call it before raft starts.
//
// While a peer receives a snapshot, the leader keeps the log entries that the peer will need afterwards. As these
// entries pile up, the leader calls room(n) with their size in bytes. That call must return an error if the disk
// has fewer than n bytes free, and the leader then stops keeping the entries.
func (t *Transport) SendSnapshots(bytesPerSecond int64, room func(bytes int64) error, log hclog.Logger) {
	t.sender.pace.SetLimit(rate.Limit(bytesPerSecond))
	t.sender.log = log
	t.retention.log = log
	t.retention.room = room
}

// InstallSnapshot sends a snapshot to a lagging node. Opening a snapshot takes no time, so raft chose this
// one a moment ago. All slow work happens here, while the log after the snapshot is retained.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	retained, err := t.retention.begin(id, args.Term, args.LastLogIndex)
	if err != nil {
		return err
	}
	defer func() { t.retention.end(retained, resp.Success, args.Size) }()

	t.unreachable.await(id, args.Term, awaySnapshot)
	if err := t.askForSnapshot(id, target, args, resp); err != nil || resp.Success {
		return err
	}

	tr := t.sender.begin(id, args.Term)
	if err := t.sendSnapshot(tr, id, target, args, resp, data); err != nil || !resp.Success {
		t.sender.transfers.CompareAndDelete(id, tr)
		return err
	}

	t.retention.skip(retained, args.LastLogIndex)
	tr.set(Progress{Phase: CatchingUp, Count: t.committedAfter(args.LastLogIndex, args.Term)})
	return nil
}

// askForSnapshot asks whether the peer needs the snapshot, because a needless one would be transferred in full
// and then discarded. The question is an empty append, which succeeds if the peer already has the snapshot's
// last entry. In that case askForSnapshot sets resp.Success, and the caller sends nothing.
//
// Raft may choose to send a needless snapshot because it can underestimate the peer's log, for two reasons:
//
//   - The transport sends new entries to peers early, without telling raft.
//   - Raft lowers its estimate after each refused append, even if the peer refused only because its disk was
//     full.
func (t *Transport) askForSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse) error {
	if t.commit.Load() == nil { // not attached
		return nil
	}
	if leads := t.leads.Load(); leads != nil && !(*leads)(args.Term) {
		return errDeposed
	}

	// Asking has two more benefits. If the peer says no, the pipeline stops sending it entries that it cannot
	// use yet. And if the peer is down, the leader finds out before it prepares the snapshot.
	question := &raft.AppendEntriesRequest{
		RPCHeader:    args.RPCHeader,
		Term:         args.Term,
		PrevLogEntry: args.LastLogIndex,
		PrevLogTerm:  args.LastLogTerm,
	}

	var answer raft.AppendEntriesResponse
	err := skipStale(func() error { return t.pipelines.send(id, target, question, &answer) })
	resp.Term, resp.Success = answer.Term, answer.Success
	return err
}

// sendSnapshot measures the stream, sends it, and waits until the peer has installed it. It gives
// up once the snapshot is of no use, so a scan of minutes does not delay a shutdown.
func (t *Transport) sendSnapshot(tr *transfer, id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) (err error) {
	advance := func(p Progress) error {
		if !t.unreachable.isWanted(id, args.Term) {
			return errUnwanted
		}
		tr.set(p)
		return nil
	}

	if state, ok := data.(snapshots.Unmeasured); ok {
		tr.set(Progress{Phase: Measuring})
		args.Size, err = state.Measure(func(bytes int64) error {
			return advance(Progress{Phase: Measuring, Count: bytes})
		})
		if err != nil {
			return err
		}
		if err := t.label(args, state); err != nil {
			// The log is not retained for a snapshot that nobody wants any more, so missing entries are no fault.
			if !t.unreachable.isWanted(id, args.Term) {
				return errUnwanted
			}
			return err
		}
	}

	tr.set(Progress{Phase: Copying, Total: args.Size})
	stream := &countingReader{
		Reader: paced{data, t.sender.pace},
		report: func(bytes int64) error {
			if bytes == args.Size {
				return advance(Progress{Phase: Installing})
			}
			return advance(Progress{Phase: Copying, Count: bytes, Total: args.Size})
		},
	}
	return t.NetworkTransport.InstallSnapshot(id, memberAddress(id, target), args, resp, stream)
}

// label corrects the index, term and member list in a snapshot request, so that they describe the data that
// is actually sent. The receiver relies on these fields to compare logs and to count votes.
//
// Raft takes the fields from this node's last snapshot, but kgs sends its current state, which can be newer.
// For example, raft fills in index 500, while the state has reached index 900. label changes the index to
// 900.
func (t *Transport) label(args *raft.InstallSnapshotRequest, state snapshots.Unmeasured) error {
	entry := t.entry.Load()
	if entry == nil {
		return raft.ErrTransportShutdown
	}
	// Label also updates the metadata that raft reads after the transfer, so raft continues with the entry
	// after the state that was sent.
	meta, err := state.Label(*entry)
	if err != nil {
		return err
	}

	args.LastLogIndex = meta.Index
	args.LastLogTerm = meta.Term
	args.Configuration = raft.EncodeConfiguration(meta.Configuration)
	args.ConfigurationIndex = meta.ConfigurationIndex
	return nil
}

// accepted records that a peer has accepted an append of raft. That may complete its transfer.
func (t *Transport) accepted(id raft.ServerID, args *raft.AppendEntriesRequest) {
	// While clients write, a distant peer always lacks about as much as one append carries.
	left := t.committedAfter(args.PrevLogEntry+uint64(len(args.Entries)), args.Term)
	isAtEnd := left <= int64(max(raftBatch, len(args.Entries)))

	t.retention.acknowledged(id, args.Entries)
	if isAtEnd {
		t.retention.caughtUp(id)
	}

	tr, progress := t.sender.find(id)
	if progress.Phase != CatchingUp || tr.term != args.Term {
		return
	}

	if !isAtEnd {
		tr.set(Progress{Phase: CatchingUp, Count: left})
	} else if t.sender.transfers.CompareAndDelete(id, tr) {
		tr.log.Info("sent the whole state, and the writes since then", "took", time.Since(tr.began).Round(time.Millisecond))
	}
}

// committedAfter returns the number of committed entries that follow the index.
func (t *Transport) committedAfter(index, term uint64) int64 {
	return int64(max(t.commitIn(term), index) - index)
}

// tellProgress returns the heartbeat to send to a peer; see progressPrefix.
func (t *Transport) tellProgress(id raft.ServerID, heartbeat *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	tr, progress := t.sender.find(id)
	isNews := progress.Phase == Measuring || progress.Phase == CatchingUp
	if !isNews || tr.term != heartbeat.Term {
		return heartbeat
	}
	return withProgress(*heartbeat, progress)
}

// SendsSnapshot reports whether a snapshot is being sent to the node. Meanwhile raft sends it
// nothing else, and a second transfer of leadership to it would never end.
func (t *Transport) SendsSnapshot(to raft.ServerID) bool {
	tr, progress := t.sender.find(to)
	return tr != nil && progress.Phase != CatchingUp
}

// paced limits the rate of a reader.
type paced struct {
	io.Reader
	pace *rate.Limiter
}

func (r paced) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), sendChunk)])
	_ = r.pace.WaitN(context.Background(), n) // fails only for n > sendChunk
	return n, err
}
