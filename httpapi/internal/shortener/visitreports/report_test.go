package visitreports

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestAReportNamesTheKindsThatLostVisits(t *testing.T) {
	counts := fsm.VisitReport{AllTime: &pb.Visits{}, Details: fsm.VisitDetails{
		People:    5,
		Countries: map[string]uint64{"": 5},
		Referrers: map[string]uint64{"": 1, "a.example": 3},
		Browsers:  map[string]uint64{"": 1, "Firefox": 4},
	}}
	got := visitQuery{interval: hourly, edges: make([]time.Time, 2)}.reportJSON(counts).Details
	if fmt.Sprint(got.Inexact) != "[referrer]" {
		t.Errorf(`got %+v, want Inexact = "[referrer]"`, got)
	}
}
