package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// The entry that sets up a cluster names the data directory of each member, so that
// there is no moment at which an emptied one would be let in.
func TestTheFirstEntryKnowsTheMembers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		net, initial := memnet.New(), map[string]string{}
		for i := range 3 {
			id := fmt.Sprintf("n%d", i+1)
			initial[id] = id + ":1"
		}
		nodes := map[string]*Node{}
		for id, addr := range initial {
			n, err := Open(Config{
				NodeID:         id,
				DataDir:        t.TempDir(),
				ClusterAddr:    addr,
				InitialCluster: initial,
				AutoInit:       true,
				HTTPAdvertise:  "http://" + id,
				Network:        net.Node(id),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			nodes[id] = n
		}
		if _, err := nodes["n1"].TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil {
			t.Fatal(err)
		}
		<-time.After(10 * time.Second) // each has registered itself, if need be
		last, err := nodes["n1"].dir.Logs.LastIndex()
		if err != nil {
			t.Fatal(err)
		}
		rows := map[string]string{}
		for i := uint64(1); i <= last; i++ {
			var l raft.Log
			var entry pb.Entry
			if err := nodes["n1"].dir.Logs.GetLog(i, &l); err != nil {
				t.Fatal(err)
			}
			if l.Type != raft.LogCommand || proto.Unmarshal(l.Data, &entry) != nil {
				continue
			}
			first := false
			for _, cmd := range entry.Commands {
				if row := cmd.GetPutNode().GetNode(); row != nil {
					if rows[row.Id] != "" || !first {
						t.Errorf("entry %d puts %v", i, row)
					}
					rows[row.Id] = row.DiskId
				}
				first = first || cmd.GetInitCluster() != nil
			}
		}
		for id, n := range nodes {
			if disk := n.dir.ID.Name().Disk; rows[id] != disk {
				t.Errorf("%s has the data directory %s, the log says %q", id, disk, rows[id])
			}
		}
	})
}
