package failure

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/fsm"
)

// An error keeps its text and its identity on the way to another node.
func TestErrorsCrossTheNetwork(t *testing.T) {
	for _, sentinel := range []error{ErrNotLeader, ErrDiskFull, context.DeadlineExceeded, errors.New("any")} {
		err := Decode(Encode(fmt.Errorf("on n1: %w", sentinel)))
		var remote *RemoteError
		if !errors.As(err, &remote) ||
			err.Error() != "on n1: "+sentinel.Error() ||
			errors.Is(err, sentinel) != (remote.Code != 0) {
			t.Errorf("%v became %#v, want a RemoteError with the same text, which wraps it if it has a code", sentinel, err)
		}
	}
	for size := range 3 {
		if Decode(make([]byte, size)) == nil {
			t.Errorf("Decode of %d bytes = nil, want an error", size)
		}
	}
}

// Errors keep across an RPC what the caller decides by.
func TestErrorsKeepTheirIdentityOnTheWire(t *testing.T) {
	for code, sentinel := range wireErrors {
		if code == 0 {
			continue
		}
		there := fmt.Errorf("%w: with a detail", sentinel)
		back := FromCode(Code(there), there.Error())
		if !errors.Is(back, sentinel) || back.Error() != there.Error() {
			t.Errorf("%q became %q, want the same text and sentinel", there, back)
		}
		if Retryable(back) != Retryable(sentinel) || MaybeDone(back) != MaybeDone(sentinel) {
			t.Errorf("%v after an RPC: Retryable = %t, MaybeDone = %t; want %t, %t",
				sentinel, Retryable(back), MaybeDone(back), Retryable(sentinel), MaybeDone(sentinel))
		}
	}
	if back := FromCode(Code(errors.New("odd")), "odd"); back.Error() != "odd" || Retryable(back) {
		t.Errorf("an error without a code became %q (retryable: %t), want a permanent \"odd\"",
			back, Retryable(back))
	}
	if err := FromCode(60_000, "of a newer version"); err == nil || Retryable(err) {
		t.Errorf("FromCode of an unknown code = %v, want a permanent error", err)
	}
	unknown := &UnknownOutcomeError{Request: "r"}
	if back := FromCode(Code(unknown), unknown.Error()); !MaybeDone(back) {
		t.Errorf("%q became %q, want an unknown outcome", unknown, back)
	}
}

// Only what certainly was not proposed may be called failed.
func TestFromRaft(t *testing.T) {
	for _, c := range []struct{ raft, want error }{
		{raft.ErrNotLeader, ErrNotLeader},
		{raft.ErrLeadershipTransferInProgress, ErrNotLeader},
		{raft.ErrEnqueueTimeout, ErrBusy},
		{raft.ErrLeadershipLost, fsm.ErrOutcomeUnknown},
		{raft.ErrRaftShutdown, fsm.ErrOutcomeUnknown},
		{raft.ErrAbortedByRestore, fsm.ErrOutcomeUnknown},
		{errors.New("a log write failed"), fsm.ErrOutcomeUnknown},
	} {
		if got := FromRaft(c.raft); !errors.Is(got, c.want) {
			t.Errorf("FromRaft(%v) = %v, want %v", c.raft, got, c.want)
		}
	}
}
