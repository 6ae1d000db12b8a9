package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// Commands that take long to apply do not share an entry with many others.
func TestLongCommandsFillAnEntry(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		n, err := Open(Config{
			NodeID:         "n1",
			DataDir:        t.TempDir(),
			ClusterAddr:    "n1:1",
			InitialCluster: map[string]string{"n1": "n1:1"},
			AutoInit:       true,
			Network:        memnet.New().Node("n1"),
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
			for _, a := range (localLeader{n}).Propose(t.Context(), slices.Repeat([]*pb.Command{of}, 512)) {
				if a.Err != nil || a.Result.Code != pb.Code_OK {
					t.Fatalf("got %+v, want Result.Code = %v and no error", a, pb.Code_OK)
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
		localLeader{n}.Propose(t.Context(), []*pb.Command{create("http://a.example/", true)}) // the index of URLs begins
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
		tagged := create("http://c.example/", false)
		tagged.GetCreateLink().Link.Tags = []string{"a", "b", "c", "d", "e", "f"}
		if got := entries(tagged); got != 2 || fsm.Work(tagged) != 1 {
			t.Errorf("512 links with tags take %d entries, want 2 because of their rows in the indexes", got)
		}
	})
}

// Who asks so is answered at once; who does not, as nodes of older versions, waits.
func TestLeaderAnswersAtOnceIfAsked(t *testing.T) {
	n := alone(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for i, length := range []int{6, 7, 8} {
		space := fmt.Sprintf("new%d", i)
		if _, err := n.CreateKeyspace(ctx, &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: space, Alphabet: keyspace.Base62, Length: uint32(length)}}, nil); err != nil {
			t.Fatal(err)
		}
		release, err := n.HoldLeases(space) // or the keys may arrive before the leader looks for them
		if err != nil {
			t.Fatal(err)
		}
		for _, atOnce := range []bool{true, false} {
			if !atOnce {
				release()
			}
			name := fmt.Sprintf("%s, at once %v", space, atOnce)
			if i == 0 {
				request := &clusterpb.TakeRequest{Takes: []*clusterpb.TakeOne{{Keyspace: space, Count: 1000}, {Count: 1}}, AtOnce: atOnce}
				a, err := n.forwardServer().Take(ctx, mux.Identity{NodeID: "n2"}, request)
				if err != nil ||
					a.Answers[0].Later != atOnce ||
					len(a.Answers[0].Keys) > 0 == atOnce ||
					len(a.Answers[1].Keys) == 0 {
					t.Errorf("keys of %s: %v, %v", name, a, err)
				}
				continue
			}
			cmd := &pb.Command{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Keyspace: space, Link: &pb.Link{Url: "https://a.example/"}}}}
			if i == 2 {
				cmd = &pb.Command{Op: &pb.Command_Lease{Lease: &pb.Lease{Keyspace: space, Count: 1000}}}
			}
			a, err := n.forwardServer().Propose(ctx, mux.Identity{NodeID: "n2"}, &clusterpb.ProposeRequest{Commands: []*pb.Command{cmd}, AtOnce: atOnce})
			if err != nil || a.Answers[0].Later != atOnce || (a.Answers[0].GetResult() == nil) != atOnce {
				t.Errorf("a command in %s: %v, %v", name, a, err)
			}
		}
	}
}
