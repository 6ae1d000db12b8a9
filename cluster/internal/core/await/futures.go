package await

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Futures tracks the requests to raft that are not answered yet. Raft answers all of them while
// it runs. But when it shuts down, it forgets those that are still in its queues, and later
// accepts new ones: the callers would wait forever, even beyond the timeout of their request. So
// the node sends no requests once it closes, and shuts raft down only after the last answer.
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

// Bind makes the future fail with raft.ErrRaftShutdown if Close times out before raft has
// answered it. That happens if the disk hangs, or if a disk failure has made raft's main
// goroutine exit.
func (f *Futures) Bind(future raft.Future) { failOn(future, f.abandoned) }

// failOn makes the future fail with raft.ErrRaftShutdown once abort is closed. Raft has an
// exported field for this, but in an unexported type (future.go), so it takes reflection. The
// comment of package raftnet lists all such internals.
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

// EndVerifications fails all pending calls of Verify. It must follow each change of the
// configuration: raft keeps waiting for the majority of the old voters, which may never answer
// again.
func (f *Futures) EndVerifications() {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.verifyAbort)
	f.verifyAbort = make(chan struct{})
}

// Begin reports whether the caller may send a request to raft. If so, the caller must pass raft's
// future to Bind, and call End after the answer. Begin reports false once Close has been called,
// because raft might never answer a request that arrives while it shuts down.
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
