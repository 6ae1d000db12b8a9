package reported

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var orders = &pb.Keyspace{Name: "orders", Alphabet: "0123456789", Length: 6, PermutationKey: bytes.Repeat([]byte{1}, 32)}

func runs(bounds ...uint64) []keyspace.Run { return Runs(&pb.ForeignKeys{Bounds: bounds}) }

func TestNewJoinsRunsAndClosesTheNarrowestGaps(t *testing.T) {
	for maxRuns, want := range map[int][]uint64{
		9: {0, 12, 13, 20, 50, 60, 65, 70},
		4: {0, 12, 13, 20, 50, 60, 65, 70},
		3: {0, 20, 50, 60, 65, 70},
		2: {0, 20, 50, 70},
		1: {0, 70},
	} {
		row := New(orders, runs(65, 70, 5, 10, 0, 8, 10, 12, 13, 20, 14, 15, 30, 30, 50, 60), maxRuns)
		check.DeepEqual(t, row.Bounds, want)
	}
}

func TestSplit(t *testing.T) {
	others := runs(10, 20, 30, 40)
	for _, tt := range []struct{ run, inside, outside []keyspace.Run }{
		{runs(0, 10), nil, runs(0, 10)},
		{runs(20, 30), nil, runs(20, 30)},
		{runs(40, 50), nil, runs(40, 50)},
		{runs(12, 15), runs(12, 15), nil},
		{runs(19, 31), runs(19, 20, 30, 31), runs(20, 30)},
		{runs(0, 50), others, runs(0, 10, 20, 30, 40, 50)},
	} {
		inside, outside := Split(tt.run[0], others)
		check.DeepEqual(t, inside, tt.inside)
		check.DeepEqual(t, outside, tt.outside)
	}
}

func TestIDFollowsTheKeysAndNotTheName(t *testing.T) {
	changed := func(change func(*pb.Keyspace)) string {
		row := proto.CloneOf(orders)
		change(row)
		return string(ID(row))
	}

	id := string(ID(orders))
	check.Equal(t, changed(func(row *pb.Keyspace) { row.Name = "tickets" }), id)
	check.Equal(t, changed(func(row *pb.Keyspace) { row.Id = 7 }), id)
	check.NotEqual(t, changed(func(row *pb.Keyspace) { row.NoLeadingZero = true }), id)
	check.NotEqual(t, changed(func(row *pb.Keyspace) { row.PermutationKey[0]++ }), id)
}
