package health

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A report counts only for the disk of a member, and only for a while. test/real/process covers the call and the metric.
func TestHowLongAReportCounts(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := parttest.FormedCluster(t, fsm.Version, "n1", "n2")
		d := NewDivergence(DivergenceConfig{Self: "n1", Machine: c.Machine, Log: hclog.NewNullLogger()})
		want := func(when string, counts bool) {
			t.Helper()
			if d.counts("n2") != counts {
				t.Errorf("%s: want %v", when, counts)
			}
		}
		d.record(mux.Identity{NodeID: "n2", DiskID: "other"}, nil)
		want("from another disk", false)
		d.record(mux.Identity{NodeID: "n2", DiskID: parttest.DiskID("n2")}, nil)
		want("at once", true)
		time.Sleep(divergenceTTL)
		want("later", false)
		d.record(mux.Identity{NodeID: "n2", DiskID: parttest.DiskID("n2")}, nil)
		c.Must(&pb.Command{Op: &pb.Command_RemoveNode{RemoveNode: &pb.RemoveNode{Id: "n2"}}})
		c.Must(&pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{
			Id:      "n2",
			DiskId:  "new",
			Cluster: "n2:1",
		}}}})
		want("after a replacement", false)
	})
}

// The node that hears of a majority may be an intact follower, which is about to stop too.
func TestReportsOfMostVotersBlameTheLeader(t *testing.T) {
	ids := []string{"n1", "n2", "n3", "n4", "n5"}
	var voters []raft.Server
	for _, id := range ids {
		voters = append(voters, raft.Server{ID: raft.ServerID(id)})
	}

	var log strings.Builder
	d := NewDivergence(DivergenceConfig{
		Self:    "n5",
		Machine: parttest.FormedCluster(t, fsm.Version, ids...).Machine,
		Log:     hclog.New(&hclog.LoggerOptions{Output: &log}),
	})
	for _, id := range []string{"n2", "n3", "n3", "n4"} {
		outvoted := d.record(mux.Identity{NodeID: id, DiskID: parttest.DiskID(id)}, voters)
		check.Equal(t, outvoted, id == "n4")
		check.Equal(t, strings.Contains(log.String(), "the leader is probably damaged"), outvoted)
	}
}
