package membership

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// 0.6.0 and 0.7.0 report only floors, and never repeat a report that was answered.
func TestAReportWithFloorsAloneIsRefused(t *testing.T) {
	winner := &Client{Local: &Manager{cfg: Config{Machine: parttest.NewLog(t).Machine}}, Reads: &parttest.Reads{}}
	report := &clusterpb.BurnRequest{Floors: []*pb.Floor{{Keyspace: fsm.DefaultKeyspace, Position: 1000}}}

	_, err := winner.Burn(t.Context(), mux.Identity{NodeID: "n3", Yielded: true}, report)
	check.ErrorIs(t, err, identity.ErrOlderRelease)
}
