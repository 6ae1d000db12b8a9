package recovery

import (
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// After a crash, only the log shows how far a key space has come.
func TestCostsIncludeEntriesThatTheStateLacks(t *testing.T) {
	t.Parallel()
	cfg := stoppedMember(t, "n1", "n2")
	orders := &pb.Keyspace{Name: "orders", PermutationKey: make([]byte, 32), Alphabet: "0123456789", Length: 6}
	data, err := proto.Marshal(&pb.Entry{Version: 1, Commands: []*pb.Command{
		{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: orders}}},
		{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: orders.Name, Count: 900_000}}},
	}})
	check.NoError(t, err)
	s := open(t, cfg)
	err = s.dir.Logs.StoreLogs([]*raft.Log{{Index: lastIndex + 1, Term: lastTerm, Type: raft.LogCommand, Data: data}})
	check.NoError(t, err, s.Close())

	s = open(t, cfg)
	want := fsm.FloorCost{Keyspace: orders.Name, Burned: 500_000, Left: 500_000, Suspended: true, CountFrom: 900_000, HasLinks: true, KeyLength: 6}
	if costs := s.FloorCosts(fsm.Floors{}); len(costs) != 2 || costs[1] != want {
		t.Errorf("got %+v, want %+v as the second cost", costs, want)
	}
	if applied := s.dir.DB.Applied().Index; applied != 0 {
		t.Errorf("the state is at index %d, want it unchanged at 0", applied)
	}
}
