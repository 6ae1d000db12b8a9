package recovery

import (
	"context"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// An answer is final, so a winner that skips the codes would leave revoked codes valid for good.
func TestAReportFailsIfTheWinnerNamesNoCommandSet(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		network := memnet.New()
		winner := muxtest.Start(t, network.Node("n2"), "n2:1")
		ignore := func(context.Context, mux.Identity, []byte) ([]byte, error) { return nil, nil }
		server := rpc.NewServer(winner.AcceptRPC, map[rpc.Method]rpc.Handler{peers.MethodBurn: ignore}, failure.Encode, hclog.NewNullLogger())
		defer server.Close()
		defer winner.Close()

		loser := Member{
			Dir:     datadir.Config{Node: "n1", Log: hclog.NewNullLogger()},
			Join:    []string{"n2:1"},
			Network: network.Node("n1"),
		}
		own := identity.Hello{ClusterID: "c", NodeID: "n1", DiskID: "disk-n1"}
		report := &clusterpb.BurnRequest{Codes: []*pb.CodeReport{{}}}

		_, err := askToBurn(t.Context(), loser, own, report)
		check.ErrorIs(t, err, identity.ErrOlderRelease)
	})
}
