// Package failure defines the errors that a request can fail with, and says which errors allow a retry.
//
// Two questions decide what happens after a failed attempt. Can another attempt succeed (Retryable)? Could
// the failed attempt have taken effect anyway (MaybeDone)? A write that may have reached the log is
// reported as "outcome unknown", never as failed. An error that is sent to another node keeps its text and
// its answers to both questions.
package failure

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Package cluster exports these errors, and documents them.
var (
	ErrNoLeader    = errors.New("the cluster has no leader")
	ErrNotLeader   = keybuf.ErrNotLeader
	ErrBusy        = keybuf.ErrBusy
	ErrDiskFull    = disk.ErrFull
	ErrClock       = errors.New("wrong clock")
	ErrRefused     = errors.New("refused")
	ErrUpgrade     = errors.New("all nodes must be upgraded first")
	ErrRevoked     = errors.New("the token was revoked, or has expired")
	ErrUnknownNode = errors.New("no such node")
	ErrStopped     = errors.New("the node is stopping")

	// The restore comes first, because an admin who tries the first advice must not repeat keys.
	ErrNotInitialized = errors.New("the cluster is not initialized: if it replaces a cluster that has lost its data, " +
		"run 'kgs snapshot restore FILE'; only if it is new, run 'kgs cluster init'")
)

var (
	// ErrWouldWait means that the request would have to wait for keys, but was made with
	// issuer.NoWait. It had no effect.
	ErrWouldWait = fmt.Errorf("%w: no keys at once", ErrBusy)
	// ErrQueueTimeout means that the request was still in a queue at its deadline, so it had no
	// effect.
	ErrQueueTimeout = fmt.Errorf("%w: no turn came before the deadline", ErrBusy)
)

// UnknownOutcomeError means that the deadline has passed, and the request may have reached the
// log. A retry with the same idempotency key has no second effect.
type UnknownOutcomeError struct {
	Request string // id of the request, as in the logs
}

func (e *UnknownOutcomeError) Error() string {
	return fmt.Sprintf("request %s: its outcome is unknown", e.Request)
}

// Unwrap makes the error an fsm.ErrOutcomeUnknown.
func (e *UnknownOutcomeError) Unwrap() error { return fsm.ErrOutcomeUnknown }

// UnknownOutcome returns the error for a command that may be in the log. The command must have
// a request id.
func UnknownOutcome(cmd *pb.Command) error {
	id := fmt.Sprintf("%016x-%d", cmd.Request.Session, cmd.Request.Seq)
	return &UnknownOutcomeError{Request: id}
}

// Retryable reports whether another attempt could succeed, possibly at another leader. The failed attempt
// may have taken effect anyway (see MaybeDone). So a retried write must keep its request id, which keeps
// the state machine from executing it twice.
func Retryable(err error) bool {
	return errors.Is(err, ErrNotLeader) ||
		errors.Is(err, ErrNoLeader) ||
		errors.Is(err, fsm.ErrOutcomeUnknown) ||
		errors.Is(err, rpc.ErrNotSent) ||
		errors.Is(err, rpc.ErrNoAnswer) ||
		errors.Is(err, ErrStopped)
}

// MaybeDone reports whether the attempt may have succeeded although it returned an error.
func MaybeDone(err error) bool {
	return errors.Is(err, fsm.ErrOutcomeUnknown) || errors.Is(err, rpc.ErrNoAnswer)
}

// FromRaft translates an error of raft. Unless the entry was certainly not appended, the
// outcome is unknown.
func FromRaft(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return ErrNotLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrBusy
	default:
		// Leadership was lost, raft has shut down, or a write to the log has failed.
		return fsm.ErrOutcomeUnknown
	}
}
