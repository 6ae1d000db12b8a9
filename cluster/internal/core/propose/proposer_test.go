package propose_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The proposer stalls after it has claimed an exclusion, whose caller gives up. Each exclusion fills
// an entry, so the next one need not wait for the answer to the first.
func TestACallCannotOvertakeOneThatTimedOut(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := parttest.NewRaft(t, nil)
		r.AwaitElection()

		var hasStalled atomic.Bool
		p := propose.New(t.Context(), propose.Config{
			Raft:    r.Raft,
			Futures: r.Futures,
			Machine: parttest.NewLog(t).Machine,
			Time:    func() (int64, error) { return 1, nil },
			Admit: func(*propose.Call) error {
				if !hasStalled.Swap(true) {
					time.Sleep(2 * time.Second)
				}
				return nil
			},
		})
		exclude := func(space string, timeout time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			cmd := &pb.Command{Op: &pb.Command_ExcludeKeys{ExcludeKeys: &pb.ExcludeKeys{Keyspace: space}}}
			return p.Submit(ctx, []*pb.Command{cmd}, proto.Size(cmd))[0].Err
		}

		check.ErrorIs(t, exclude("first", time.Second), fsm.ErrOutcomeUnknown)
		_ = exclude("second", time.Minute) // this raft has no state machine that could answer
		time.Sleep(time.Minute)

		var order []string
		for index := r.LastIndex() - 1; index <= r.LastIndex(); index++ {
			var stored raft.Log
			var entry pb.Entry
			check.NoError(t, r.Logs.GetLog(index, &stored))
			check.NoError(t, proto.Unmarshal(stored.Data, &entry))
			order = append(order, entry.Commands[0].GetExcludeKeys().Keyspace)
		}
		check.DeepEqual(t, order, []string{"first", "second"})
	})
}
