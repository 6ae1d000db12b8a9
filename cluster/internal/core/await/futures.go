package await

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Futures tracks the requests that raft has not answered yet, so that the node can shut raft down safely.
//
// A running raft answers every request. But at shutdown, raft forgets the requests in its queues, and it
// even accepts new requests afterwards. Their callers would wait forever, regardless of the timeout that
// they passed to raft. So a closing node first stops sending requests, waits for the pending answers, and
// only then shuts raft down.
type Futures struct {
	mu      sync.Mutex
	pending int // requests between Begin and End
	closed  bool
	idle    chan struct{} // closed when no request is pending and none can follow

	abandoned   chan struct{} // closed when Close stops waiting for answers
	verifyAbort chan struct{} // closed and replaced by EndVerifications
}

// NewFutures returns a tracker without requests.
func NewFutures() *Futures {
	return &Futures{
		idle:        make(chan struct{}),
		abandoned:   make(chan struct{}),
		verifyAbort: make(chan struct{}),
	}
}

// Await sends a request to raft and waits for the answer. It returns raft.ErrRaftShutdown if Close
// has been called already, or if Close times out before raft answers.
func (f *Futures) Await(request func() raft.Future) error {
	if !f.Begin() {
		return raft.ErrRaftShutdown
	}
	defer f.End()

	future := request()
	f.Bind(future)
	return future.Error()
}

// Bind makes the future fail with raft.ErrRaftShutdown if Close times out before raft answers. Raft may
// never answer if the disk hangs, or if its main goroutine exited after a disk failure.
func (f *Futures) Bind(future raft.Future) { failOn(future, f.abandoned) }

// failOn makes a raft future fail with raft.ErrRaftShutdown once the channel abort is closed. This frees a
// caller whom raft might never answer. Raft's API cannot cancel a future, so failOn sets the future's
// ShutdownCh field. That takes reflection, because the field belongs to an unexported type (in raft's
// future.go). The file raftnet/doc.go lists all raft internals that kgs depends on.
func failOn(future raft.Future, abort chan struct{}) {
	field := reflect.Indirect(reflect.ValueOf(future)).FieldByName("ShutdownCh")
	if field.CanSet() {
		field.Set(reflect.ValueOf(abort))
	}
}

// AwaitUntil is Await with a context. If ctx ends first, raft may still carry out the request.
func (f *Futures) AwaitUntil(ctx context.Context, request func() raft.Future) error {
	return Until(ctx, func() error { return f.Await(request) })
}

// Until returns the result of call. If ctx ends first, it returns the error of ctx, and the call
// continues in the background.
func Until(ctx context.Context, call func() error) error {
	answer := make(chan error, 1)
	go func() { answer <- call() }()

	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Verify is Await for raft's VerifyLeader, but a call of EndVerifications also makes it fail.
func (f *Futures) Verify(verifyLeader func() raft.Future) error {
	f.mu.Lock()
	abort := f.verifyAbort
	f.mu.Unlock()

	if !f.Begin() {
		return raft.ErrRaftShutdown
	}
	defer f.End()

	future := verifyLeader()
	failOn(future, abort)
	return future.Error()
}

// EndVerifications makes all pending calls of Verify fail. Call it after every change of the cluster's
// membership. Otherwise these calls could hang: raft's VerifyLeader keeps waiting for a majority of the
// previous voters, and a removed voter may never answer.
func (f *Futures) EndVerifications() {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.verifyAbort)
	f.verifyAbort = make(chan struct{})
}

// Begin registers a request that the caller is about to send to raft. It reports false once Close has been
// called. The caller must then not send the request, because raft might never answer it. If Begin reports
// true, the caller must pass the request's future to Bind, and call End after the answer.
func (f *Futures) Begin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return false
	}
	f.pending++
	return true
}

// End records the answer to a request that Begin has allowed.
func (f *Futures) End() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending--
	f.signalIdle()
}

// signalIdle wakes Close if the last answer has arrived. The caller holds the lock.
func (f *Futures) signalIdle() {
	if f.closed && f.pending == 0 {
		close(f.idle)
	}
}

// Close rejects further requests, and waits until raft has answered the pending ones. Those that
// are unanswered after the timeout fail. The node calls Close before it shuts raft down.
func (f *Futures) Close(timeout time.Duration) error {
	f.mu.Lock()
	if !f.closed {
		f.closed = true
		f.signalIdle()

		// After the wait below, these fail the requests that are still unanswered.
		defer close(f.abandoned)
		defer f.EndVerifications()
	}
	f.mu.Unlock()

	select {
	case <-f.idle:
		return nil
	case <-time.After(timeout):
		return errors.New("raft does not answer")
	}
}
