package peers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
)

// silentError says that a member does not answer, in words for the status and the log.
type silentError struct {
	addr  raft.ServerAddress
	cause error
}

func (e silentError) Error() string {
	return fmt.Sprintf("%s does not answer (%s)", e.addr, Cause(e.cause))
}

func (e silentError) Unwrap() error { return e.cause }

// explain rewords the error of a call to a member, which may be nil. A refusal is an answer, and
// says by itself what to do.
func explain(s raft.Server, err error) error {
	if refused, ok := errors.AsType[*mux.RefusedError](err); ok {
		return refused
	}

	unanswered := errors.Is(err, rpc.ErrNotSent) || errors.Is(err, rpc.ErrNoAnswer)
	if !unanswered || mux.IsTLSMismatch(err) {
		return err
	}
	return silentError{s.Address, err}
}

// Cause says briefly why a call has failed. It leaves out at which step that was, and the ports
// of the connection, which differ from call to call.
func Cause(err error) string {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.IsTimeout {
		return "lookup " + lookup.Name + " timed out"
	}

	var op *net.OpError
	switch {
	case mux.IsTLSMismatch(err):
		return err.Error()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, rpc.ErrSilent):
		return "timed out"
	case errors.Is(err, io.EOF):
		return "connection closed"
	case !errors.As(err, &op):
		return err.Error()
	}

	if call, ok := errors.AsType[*os.SyscallError](op.Err); ok {
		return call.Err.Error()
	}
	return op.Err.Error()
}
