package fsm

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func addVisits(key string, v *pb.Visits) *pb.Command {
	return cmd(&pb.AddVisits{Links: []*pb.LinkVisits{{Key: key, Visits: v}}})
}

func TestVisitsAddUp(t *testing.T) {
	d := newDriver(t)
	d.ok(alias("a"))
	d.ok(addVisits("a", &pb.Visits{
		Visits:    3,
		Bots:      1,
		Last:      20,
		Days:      []uint32{7},
		Counts:    []uint64{3},
		Referrers: map[string]uint64{"x.example": 2},
	}))
	d.ok(addVisits("a", &pb.Visits{
		Visits:    4,
		Last:      10,
		Days:      []uint32{6, 7},
		Counts:    []uint64{1, 3},
		Referrers: map[string]uint64{"x.example": 1, "y.example": 1},
		Browsers:  map[string]uint64{"Firefox": 4},
	}))
	_, got, err := d.m.Visits("a")
	check.NoError(t, err)
	want := &pb.Visits{
		Visits:    7,
		Bots:      1,
		Last:      20,
		Days:      []uint32{6, 7},
		Counts:    []uint64{1, 6},
		Referrers: map[string]uint64{"x.example": 3, "y.example": 1},
		Browsers:  map[string]uint64{"Firefox": 4},
	}
	if !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	d.ok(addVisits("b", want)) // a key without a link
	d.ok(deleteLink("a"))
	d.ok(addVisits("a", want))
	check.Equal(t, d.count(store.LinkVisits), 0)
	d.ok(cmd(&pb.AddVisits{Misses: 3}))
	d.ok(cmd(&pb.AddVisits{Misses: 4}))
	state, err := d.m.State()
	check.NoError(t, err)
	check.Equal(t, state.Misses, uint64(7))
}

// crowds are more names than a row keeps. Some are in both.
var crowds = func() (crowds [2]map[string]uint64) {
	for i := range crowds {
		crowds[i] = map[string]uint64{}
		for n := range maxVisitNames + 6 {
			crowds[i][fmt.Sprint(40*i+n)] = uint64(1 + n%7)
		}
	}
	return crowds
}()
