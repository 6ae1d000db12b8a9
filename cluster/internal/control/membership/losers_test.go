package membership

import (
	"testing"

	"github.com/hashicorp/go-hclog"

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

// This release reads neither field, but the report of a loser of 0.15.0 fails or warns without them.
func TestTheWinnerSaysThatItHasReadCodesAndExclusions(t *testing.T) {
	log := parttest.NewLog(t)
	winner := &Client{
		Local:  &Manager{cfg: Config{Machine: log.Machine, Log: hclog.NewNullLogger()}},
		Reads:  &parttest.Reads{},
		Writes: log,
	}
	loser := mux.Identity{NodeID: "n3", Yielded: true}

	codes := &clusterpb.BurnRequest{Codes: []*pb.CodeReport{{Keyspace: "gifts"}}}
	check.Equal(t, check.Must(winner.Burn(t.Context(), loser, codes)).ReadsCodes, true)

	exclusions := &clusterpb.BurnRequest{Exclusions: &pb.ExcludeKeys{Keyspace: "gifts", Keys: []string{"abc123"}}}
	check.Equal(t, check.Must(winner.Burn(t.Context(), loser, exclusions)).ReadsExclusions, true)
}
