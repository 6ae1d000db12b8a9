package propose

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A restore fills a log entry, and an RPC, by itself: a batcher keeps its bounds.
func TestARestoreGoesAlone(t *testing.T) {
	restore := &pb.Command{Op: &pb.Command_RestoreBackup{RestoreBackup: &pb.RestoreBackup{}}}
	count, _ := NewCall(t.Context(), []*pb.Command{restore}, 0).Size()
	if count < MaxEntryCommands {
		t.Errorf("a restore counts as %d commands, want at least %d", count, MaxEntryCommands)
	}
}

func TestTheLeaderAwaitsAnEntryWhoseCallerIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		cause error
		takes time.Duration // 0: the call is still queued
		want  error
	}{
		"in the log": {rpc.ErrCallerGone, time.Second, nil},
		"too slow":   {rpc.ErrCallerGone, time.Minute, fsm.ErrOutcomeUnknown},
		"queued":     {rpc.ErrCallerGone, 0, failure.ErrQueueTimeout},
		"canceled":   {context.Canceled, time.Second, fsm.ErrOutcomeUnknown},
	} {
		check.Bubble(t, func(t *testing.T) {
			conn, end := context.WithCancelCause(t.Context())
			ctx, cancel := context.WithTimeout(conn, 5*time.Second)
			defer cancel()
			call := NewCall(ctx, []*pb.Command{{}}, 0)
			if c.takes > 0 {
				ClaimWaiting([]*Call{call})
				defer time.AfterFunc(c.takes, func() { call.Finish([]Answer{{}}) }).Stop()
			}
			end(c.cause)
			if got := call.Wait(ctx, new(await.SharedTimer))[0].Err; got != c.want {
				t.Errorf("%s: Wait = %v, want %v", name, got, c.want)
			}
		})
	}
}
