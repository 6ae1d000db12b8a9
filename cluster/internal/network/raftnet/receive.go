package raftnet

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
)

// Raft reads an incoming snapshot on its main loop, and reads to the end even if it rejects the snapshot.
// During that time the node can neither vote nor hear from a leader. That can last minutes, or as long as the
// sender is paused. So the transport first receives the snapshot into a file, without blocking raft, and
// passes it to raft only when the file is complete.

// receiver receives snapshots from other nodes.
type receiver struct {
	snaps   *snapshots.Store
	applied func() uint64 // raft's applied index
	log     hclog.Logger

	// A new leader may begin a transfer while an earlier one ends, so the phases are kept apart.
	told       *tracker                // what the leader's heartbeats say
	copying    atomic.Pointer[tracker] // of the newest snapshot; nil if none is arriving
	installing *tracker

	failed atomic.Pointer[failedAttempt] // the latest one, or nil

	mu     sync.Mutex
	term   uint64 // of the snapshot being received
	cancel context.CancelFunc
}

func newReceiver(snaps *snapshots.Store, applied func() uint64, log hclog.Logger) *receiver {
	r := &receiver{snaps: snaps, applied: applied, log: log}
	r.told = r.newTracker()
	r.installing = r.newTracker()
	return r
}

func (r *receiver) newTracker() *tracker {
	return &tracker{log: r.log, message: "receiving the whole state"}
}

var errSuperseded = errors.New("superseded by another snapshot")

// begin starts to receive a snapshot. It replaces a snapshot of an older leader, or an earlier
// attempt of the same leader.
func (r *receiver) begin(term uint64) (context.Context, context.CancelFunc, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if term < r.term {
		return nil, nil, errSuperseded
	}
	if r.cancel != nil {
		r.cancel()
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	r.term, r.cancel = term, func() { cancel(errSuperseded) }
	return ctx, r.cancel, nil
}

// install receives a snapshot, has raft install it, and answers the request.
func (t *Transport) install(r *receiver, rpc raft.RPC, request *raft.InstallSnapshotRequest) {
	answer, err := t.receiveSnapshot(r, rpc, request)
	if errors.Is(err, errRedundant) {
		r.log.Info("snapshot from another node not needed", "index", request.LastLogIndex, "reason", err)
		rpc.Respond(&raft.InstallSnapshotResponse{Term: request.Term, Success: true}, nil)
		return
	}

	if err != nil {
		r.log.Warn("snapshot from another node not installed", "index", request.LastLogIndex, "bytes", request.Size, "reason", err)
		endRequest(rpc.Reader)
		answer = raft.RPCResponse{Response: &raft.InstallSnapshotResponse{Term: request.Term}, Error: err}
	}
	if resp, ok := answer.Response.(*raft.InstallSnapshotResponse); ok && resp.Success {
		r.log.Info("installed the whole state", "index", request.LastLogIndex, "bytes", request.Size)
	}

	if answer.Error != nil && !errors.Is(answer.Error, errSuperseded) {
		r.failed.Store(&failedAttempt{answer.Error, r.applied()})
	}
	rpc.RespChan <- answer // buffered
}

func (t *Transport) receiveSnapshot(r *receiver, rpc raft.RPC, request *raft.InstallSnapshotRequest) (answer raft.RPCResponse, err error) {
	ctx, cancel, err := r.begin(request.Term)
	if err != nil {
		return answer, err
	}
	defer cancel()

	copying := r.newTracker()
	report := func(bytes int64) error {
		copying.set(Progress{Phase: Copying, Count: bytes, Total: request.Size})
		return nil
	}
	r.copying.Store(copying)
	defer r.copying.CompareAndSwap(copying, nil)

	end := raftlog.Position{Index: request.LastLogIndex, Term: request.LastLogTerm}
	spool, err := r.snaps.Receive(ctx, end, &countingReader{Reader: rpc.Reader, report: report}, request.Size)
	if err != nil {
		return answer, err
	}
	defer spool.Remove()

	select {
	case t.snapshotting <- struct{}{}:
		defer func() { <-t.snapshotting }()
	case <-ctx.Done():
		return answer, errSuperseded
	case <-t.closed:
		return answer, raft.ErrTransportShutdown
	}
	return t.offer(r, spool, request)
}

// offeredSnapshot is a snapshot that has arrived, while raft deals with it.
type offeredSnapshot struct {
	isRedundant atomic.Bool   // see redundant.go
	answered    chan struct{} // closed afterwards
}

// offer has raft install a snapshot that has arrived, and returns its answer.
func (t *Transport) offer(r *receiver, spool *snapshots.Received, request *raft.InstallSnapshotRequest) (answer raft.RPCResponse, err error) {
	defer spool.Offer()()

	r.installing.set(Progress{Phase: Installing, Total: request.Size})
	defer r.installing.set(Progress{})

	offer := &offeredSnapshot{answered: make(chan struct{})}
	t.offered.Store(offer)
	defer t.offered.Store(nil)
	defer close(offer.answered)

	// An append that was adjusted before the installation must not reach raft after it: raft would
	// store entries from inside the snapshot, and adopt their member lists.
	select {
	case t.pauses <- offer.answered:
	case <-t.closed:
		return answer, raft.ErrTransportShutdown
	}

	request.Configuration = t.withoutSoleVote(request.Configuration)
	answers := make(chan raft.RPCResponse, 1)
	select {
	case t.requests <- raft.RPC{Command: request, Reader: strings.NewReader(""), RespChan: answers}:
	case <-t.closed:
		return answer, raft.ErrTransportShutdown
	}

	select {
	case answer = <-answers:
		if offer.isRedundant.Load() {
			return answer, errRedundant
		}

		// At a shutdown, raft answers while the state machine may still be restoring. The next start settles
		// it.
		if answer.Error != nil && !errors.Is(answer.Error, raft.ErrRaftShutdown) {
			answer.Error = errors.Join(answer.Error, spool.Withdraw())
		}
		return answer, nil
	case <-t.closed:
		return answer, raft.ErrTransportShutdown
	}
}

// endRequest cleans up after a snapshot that was not read to its end. Otherwise raft would parse the rest of
// the snapshot as the next request on the connection. endRequest makes the connection's reader report EOF, so
// that raft closes the connection. That depends on internals of raft v1.7.3; as a fallback, endRequest reads
// and discards the rest of the snapshot.
func endRequest(stream io.Reader) {
	if limited, ok := stream.(*io.LimitedReader); ok {
		if all, ok := limited.R.(*bufio.Reader); ok {
			all.Reset(strings.NewReader(""))
			return
		}
	}
	_, _ = io.Copy(io.Discard, stream)
}

// patientLayer is raft's part of the port. It sets a timeout for incoming requests that have
// begun.
type patientLayer struct {
	raft.StreamLayer
	transport *Transport
}

func (l patientLayer) Accept() (net.Conn, error) {
	conn, err := l.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return &requestConn{Conn: conn}, nil
}

// rpcInstallSnapshot is the first byte of a request with a snapshot (net_transport.go).
const rpcInstallSnapshot = 2

// requestConn is an incoming connection that times out if the sender stalls in the middle of a request. After
// that, all reads fail. The connection may be idle between requests for any time.
//
// The limit for a stall is Timeout. Snapshots get the longer stallTimeout, because a healthy sender can pause too:
// it reads the snapshot from a database on a busy disk, and sends nothing while it skips millions of deleted rows.
type requestConn struct {
	net.Conn
	limit  time.Duration // for a pause in the current request
	begun  bool
	failed error
}

func (c *requestConn) Read(p []byte) (n int, err error) {
	if c.failed != nil {
		return 0, c.failed
	}
	if c.begun {
		err = c.SetReadDeadline(time.Now().Add(c.limit))
	}
	if err == nil {
		n, err = c.Conn.Read(p)
	}

	// The first byte of a request gives its type. If requests are pipelined, this read may start in the
	// middle of one, but snapshots are never pipelined.
	if !c.begun {
		c.limit = Timeout
		if n > 0 && p[0] == rpcInstallSnapshot {
			c.limit = stallTimeout
		}
	}
	c.begun, c.failed = true, err
	return n, err
}

func (c *requestConn) Write(p []byte) (int, error) {
	if c.begun {
		c.begun = false
		if err := c.SetReadDeadline(time.Time{}); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(p)
}
