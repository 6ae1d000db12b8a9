package writes

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The leader has emptied its buffers, and stalls until it has been elected again.
func TestAFloorIsNotProposedInALaterTerm(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		machine := parttest.NewLog(t).Machine
		applied := 0
		r := parttest.NewRaft(t, func() { applied++ })
		leader := &Leader{
			Machine: machine,
			Proposer: propose.New(t.Context(), propose.Config{
				Raft:    r.Raft,
				Futures: r.Futures,
				Machine: machine,
				Time:    func() (int64, error) { return 1, nil },
				Admit:   func(*propose.Call) error { return nil },
			}),
		}
		floor := &pb.Command{Op: &pb.Command_UpdateKeyspace{UpdateKeyspace: &pb.UpdateKeyspace{Floor: 1000}}}

		emptiedIn := r.AwaitElection()
		r.Follow("n2")
		current := r.AwaitElection()
		check.ErrorIs(t, leader.submitInTerm(t.Context(), floor, emptiedIn).Err, failure.ErrNotLeader)
		check.Equal(t, applied, 0)

		leader.submitInTerm(t.Context(), floor, current)
		check.Equal(t, applied, 1)
	})
}
