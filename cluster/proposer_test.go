package cluster

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/memnet"
)

// Commands that take long to apply do not share an entry with many others.
func TestLongCommandsFillAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, err := Open(Config{
			NodeID: "n1", DataDir: t.TempDir(), ClusterAddr: "n1:1", InitialCluster: map[string]string{"n1": "n1:1"},
			Network: memnet.New().Node("n1"),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		create := func(url string, find bool) *pb.Command {
			return &pb.Command{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: &pb.Link{Url: url}, FindIfExists: find}}}
		}
		entries := func(of *pb.Command) int {
			t.Helper()
			var indexes []uint64
			for _, a := range (localLeader{n}).propose(t.Context(), slices.Repeat([]*pb.Command{of}, 512)) {
				if a.Err != nil || a.Result.Code != pb.Code_OK {
					t.Fatal(a)
				}
				indexes = append(indexes, a.Result.Index)
			}
			if of.GetCreateLink() != nil && !slices.IsSorted(indexes) { // of two links with one alias, the first should get it
				t.Errorf("%v: applied out of order", of)
			}
			return len(slices.Compact(slices.Sorted(slices.Values(indexes))))
		}
		if _, err := n.TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil { // it leads
			t.Fatal(err)
		}
		localLeader{n}.propose(t.Context(), []*pb.Command{create("http://a.example/", true)}) // the index of URLs begins
		for _, c := range []struct {
			what    string
			command *pb.Command
			least   int // entries
		}{
			{"links", create("http://a.example/", false), 1},
			{"links of a URL that none has", create("http://b.example/", true), 1},
			{"links of a URL that some have", create("http://a.example/", true), 5},
			{"leases", &pb.Command{Op: &pb.Command_Lease{Lease: &pb.Lease{Count: 1000, Direct: true}}}, 200},
		} {
			if got := entries(c.command); got < c.least || got > 2*c.least-1 {
				t.Errorf("512 %s take %d entries, want %d", c.what, got, c.least)
			}
		}
		tags, tagged := []string{"a", "b", "c", "d", "e", "f"}, create("http://c.example/", false)
		tagged.GetCreateLink().Link.Tags = tags
		before := entries(tagged)
		for order := range fsm.ByVisits + 1 {
			if _, err := n.List(t.Context(), Linearizable, fsm.ListQuery{Order: order, LinkFilter: fsm.LinkFilter{Tags: tags}}); err != nil {
				t.Fatal(err)
			}
		}
		if after := entries(tagged); before != 1 || after != 2 {
			t.Errorf("512 links with tags take %d entries, and %d with indexes", before, after)
		}
	})
}
