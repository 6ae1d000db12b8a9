package health

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A report counts only for the disk of a member, and only for a while. test/real/process covers the call and the metric.
func TestHowLongAReportCounts(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := map[string]string{"n2": "old"}
		d := NewDivergence(DivergenceConfig{Self: "n1", Disk: func(id string) string { return disks[id] }, Log: hclog.NewNullLogger()})
		want := func(when string, counts bool) {
			t.Helper()
			if d.counts("n2") != counts {
				t.Errorf("%s: want %v", when, counts)
			}
		}
		d.Receive(t.Context(), mux.Identity{NodeID: "n2", DiskID: "other"}, nil)
		want("from another disk", false)
		d.Receive(t.Context(), mux.Identity{NodeID: "n2", DiskID: "old"}, nil)
		want("at once", true)
		time.Sleep(divergenceTTL)
		want("later", false)
		d.Receive(t.Context(), mux.Identity{NodeID: "n2", DiskID: "old"}, nil)
		disks["n2"] = "new"
		want("after a replacement", false)
	})
}
