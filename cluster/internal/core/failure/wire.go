package failure

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/fsm"
)

// wireErrors are the errors that errors.Is still matches after an RPC. The index is the error code on the
// wire. Nodes of different releases exchange these codes, so a code must never change.
var wireErrors = []error{
	1:  ErrNotLeader,
	2:  fsm.ErrOutcomeUnknown,
	3:  ErrBusy,
	4:  ErrNoLeader,
	5:  ErrRefused,
	6:  ErrUnknownNode,
	7:  ErrStopped,
	8:  identity.ErrOtherCluster,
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
	22: fsm.ErrKeyspaceRetired,
	23: ErrNotInitialized,
	24: fsm.ErrKeyspaceSuspended,
}

// Code returns the number that identifies err in an RPC, or 0 if it has none. FromCode turns it
// back on the other node, so that errors.Is still matches there.
func Code(err error) uint16 {
	for code, sentinel := range wireErrors {
		if code > 0 && errors.Is(err, sentinel) {
			return uint16(code)
		}
	}
	return 0
}

// FromCode reverses Code. detail is the text of the remote error. An unknown code, such as one
// of a newer release, gives an error that has only the text.
func FromCode(code uint16, detail string) error {
	if code == 0 || int(code) >= len(wireErrors) {
		return errors.New(detail)
	}
	return &wireError{sentinel: wireErrors[code], detail: detail}
}

// wireError is one of wireErrors, with the text that it had on the other node.
type wireError struct {
	sentinel error
	detail   string
}

func (e *wireError) Error() string { return e.detail }
func (e *wireError) Unwrap() error { return e.sentinel }

// ErrorCode is the code of an error on the wire; 0 if it has none.
type ErrorCode uint16

// RemoteError is an error that the handler on the other node returned. errors.Is finds its
// sentinel error.
type RemoteError struct {
	Code   ErrorCode
	Detail string // the error's text
}

func (e *RemoteError) Error() string { return e.Detail }
func (e *RemoteError) Unwrap() error { return FromCode(uint16(e.Code), e.Detail) }

// codeBytes is the size of the code at the start of an encoded error.
const codeBytes = 2

// Encode returns the error as the payload of an RPC's answer: its code, and then its text.
func Encode(err error) []byte {
	payload := binary.BigEndian.AppendUint16(nil, Code(err))
	return append(payload, err.Error()...)
}

// Decode reverses Encode. It returns a *RemoteError. The RPC client calls it when a whole RPC has
// failed. FromCode is for the error of one command or one request for keys within an RPC.
func Decode(payload []byte) error {
	if len(payload) < codeBytes {
		return &RemoteError{Detail: "malformed error"}
	}
	return &RemoteError{
		Code:   ErrorCode(binary.BigEndian.Uint16(payload)),
		Detail: string(payload[codeBytes:]),
	}
}
