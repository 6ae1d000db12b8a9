package writes

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A front end replaces a refusal without a log index by the stored answer.
func TestTheLeaderRefusesToReplayReturnedKeys(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		take := func() *pb.Result {
			cmd := &pb.Command{
				Idempotency: &pb.IdempotencyKey{Key: "job"},
				Op:          &pb.Command_Lease{Lease: &pb.Lease{Count: 1, Direct: true}},
			}
			answer := n.leader.Propose(t.Context(), []*pb.Command{cmd})[0]
			check.NoError(t, answer.Err)
			return answer.Result
		}
		first := take()
		check.True(t, take().Replayed, "the retry is a replay")

		perm, id, err := n.log.Machine.Space("")
		check.NoError(t, err)
		grant := first.Grants[0]
		receipt := fsm.Receipt{Space: id, Grants: []fsm.Grant{{Lease: grant.Lease, From: grant.From, Count: 1}}}
		n.log.Must(&pb.Command{Op: &pb.Command_ReturnKeys{ReturnKeys: &pb.ReturnKeys{
			Receipt: receipt.Seal(nil, n.log.Machine.ReceiptSecret()),
			Keys:    []string{string(perm.AppendKey(nil, grant.From))},
		}}})

		refusal := take()
		check.Equal(t, refusal.Code, pb.Code_NOT_RETURNABLE)
		check.Equal(t, refusal.Index, first.Index)
		check.Contains(t, refusal.Detail, "use a new idempotency key")
	})
}
