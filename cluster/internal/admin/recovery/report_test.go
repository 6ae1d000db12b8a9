package recovery

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// An answer is final, so a winner that skips the codes would leave revoked codes valid for good.
func TestAReportFailsIfTheWinnerIgnoresItsCodes(t *testing.T) {
	t.Parallel()
	s := open(t, stoppedMember(t, "n1", "n2"))
	log := parttest.LogOf(t, s.dir.Machine)
	secret := make([]byte, 32)
	log.Must(&pb.Command{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId:     "c",
		ReceiptSecret: secret,
		Keyspaces:     []*pb.Keyspace{{Name: fsm.DefaultKeyspace, PermutationKey: secret, Alphabet: "abcdef", Length: 9}},
	}}})
	log.Must(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: fsm.Version}}})

	gifts := &pb.Keyspace{Name: "gifts", PermutationKey: secret, Alphabet: "0123456789", Length: 12, Redeemable: true}
	log.Must(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: gifts}}})
	log.Must(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: gifts.Name, Count: 1000}}})
	taken := log.Must(&pb.Command{Op: &pb.Command_TakeCodes{TakeCodes: &pb.TakeCodes{Keyspace: gifts.Name, Count: 1, Uses: 1}}})
	log.Must(&pb.Command{Op: &pb.Command_RevokeTake{RevokeTake: &pb.RevokeTake{Keyspace: gifts.Name, Take: taken.Take}}})

	for readsCodes, want := range map[bool]error{true: nil, false: errCodesIgnored} {
		send := func(*clusterpb.BurnRequest) (*clusterpb.BurnResponse, error) {
			return &clusterpb.BurnResponse{Counted: true, ReadsCodes: readsCodes}, nil
		}
		readErr, sendErr := s.sendCodes(send, &clusterpb.BurnResponse{})
		check.NoError(t, readErr)
		check.ErrorIs(t, sendErr, want)
	}
}
