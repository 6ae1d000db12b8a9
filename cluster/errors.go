package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

var (
	// ErrNoLeader: no leader was found before the deadline; nothing happened.
	ErrNoLeader = errors.New("the cluster has no leader")
	// ErrNotLeader: the node that was asked does not lead, or not yet; nothing happened.
	ErrNotLeader = keybuf.ErrNotLeader
	// ErrBusy: keys or queue space did not come before the deadline; nothing happened.
	ErrBusy = keybuf.ErrBusy
	// ErrDiskFull: nodes that are needed have too little free space on their disks; nothing
	// happened.
	ErrDiskFull = disk.ErrFull
	// ErrLogCorrupt: the raft log of this node is damaged. Entries that the node has acknowledged
	// may be lost, so it must neither vote nor append any more.
	ErrLogCorrupt = raftlog.ErrCorrupt
	// ErrLogStalled: the disk takes too long to write to the log. For raft, the write has failed,
	// and a leader steps down.
	ErrLogStalled = raftlog.ErrStalled
	// ErrClock: the leader's clock is wrong, and no other node can lead; nothing happened.
	ErrClock = errors.New("wrong clock")
	// ErrRefused: a change of the membership that would harm the cluster.
	ErrRefused = errors.New("refused")
	// ErrUpgrade: a member does not know this command yet; nothing happened.
	ErrUpgrade = errors.New("all nodes must be upgraded first")
	// ErrRevoked: the token that came with the change is not valid any more; nothing happened.
	ErrRevoked = errors.New("the token was revoked, or has expired")
	// ErrUnknownNode: no member has this id.
	ErrUnknownNode = errors.New("no such node")
	// ErrStopped: this node is shutting down, or has stopped after a fault.
	ErrStopped = errors.New("the node is stopping")
	// ErrWrongCluster: the other side belongs to another cluster.
	ErrWrongCluster = identity.ErrOtherCluster
)

// UnknownOutcomeError: the deadline passed while the request may have reached
// the log. A repeat with the same idempotency key has no second effect.
type UnknownOutcomeError struct {
	Request string // id of the request, as in the logs
}

func (e *UnknownOutcomeError) Error() string {
	return fmt.Sprintf("request %s: its outcome is unknown", e.Request)
}

// Unwrap makes the error an fsm.ErrOutcomeUnknown.
func (e *UnknownOutcomeError) Unwrap() error { return fsm.ErrOutcomeUnknown }

// wireErrors are the errors that errors.Is still matches after an RPC. The index is the code on the wire.
var wireErrors = []error{
	1:  ErrNotLeader,
	2:  fsm.ErrOutcomeUnknown,
	3:  ErrBusy,
	4:  ErrNoLeader,
	5:  ErrRefused,
	6:  ErrUnknownNode,
	7:  ErrStopped,
	8:  ErrWrongCluster,
	9:  fsm.ErrKeyspaceNotFound,
	10: fsm.ErrKeyspaceExhausted,
	11: fsm.ErrNodeConflict,
	12: fsm.ErrNodeNotFound,
	13: fsm.ErrIdempotencyMismatch,
	14: fsm.ErrTooManyRecords,
	15: context.DeadlineExceeded,
	16: fsm.ErrNotEnoughUnused,
	17: ErrDiskFull,
	18: ErrUpgrade,
	19: ErrRevoked,
	20: ErrClock,
	21: fsm.ErrNodeBarred,
}

// errorToCode returns the code of an error, or 0 if it is not in wireErrors.
func errorToCode(err error) uint16 {
	for code, sentinel := range wireErrors {
		if code > 0 && errors.Is(err, sentinel) {
			return uint16(code)
		}
	}
	return 0
}

// codeToError reverses errorToCode. detail is the text of the remote error.
func codeToError(code uint16, detail string) error {
	if code == 0 || int(code) >= len(wireErrors) {
		return errors.New(detail)
	}
	return &wireError{wireErrors[code], detail}
}

// wireError is a sentinel with the text it had on the other side.
type wireError struct {
	sentinel error
	detail   string
}

func (e *wireError) Error() string { return e.detail }
func (e *wireError) Unwrap() error { return e.sentinel }

// ErrorCode is the code of an error in errors.go; 0 if it has none.
type ErrorCode uint16

// RemoteError is an error that the handler on the other node returned. errors.Is finds its
// sentinel error.
type RemoteError struct {
	Code   ErrorCode
	Detail string // the error's text
}

func (e *RemoteError) Error() string { return e.Detail }
func (e *RemoteError) Unwrap() error { return codeToError(uint16(e.Code), e.Detail) }

func encodeError(err error) []byte {
	return append(binary.BigEndian.AppendUint16(nil, errorToCode(err)), err.Error()...)
}

func decodeError(payload []byte) error {
	if len(payload) < 2 {
		return &RemoteError{Detail: "malformed error"}
	}
	return &RemoteError{Code: ErrorCode(binary.BigEndian.Uint16(payload)), Detail: string(payload[2:])}
}
