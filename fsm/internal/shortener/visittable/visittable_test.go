package visittable

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A row stays small no matter what visitors send, and every visit is counted.
func TestARowOfVisitsIsBounded(t *testing.T) {
	row := &pb.Visits{}
	for i := range uint32(1000) {
		add := &pb.Visits{
			Visits: 1,
			Days:   []uint32{i},
			Counts: []uint64{1},
			Referrers: map[string]uint64{
				fmt.Sprintf("%d.example", i): 1, fmt.Sprint(i, strings.Repeat("x", 200)): 1},
		}
		Merge(row, add)
	}
	check.Equal(t, len(row.Days), Days)
	check.Equal(t, row.Days[0], uint32(600))
	check.Less(t, len(row.Referrers), roomForNames.Names+2)
	total := uint64(0)
	for _, r := range MostFirst(row.Referrers) {
		total += r.Count
	}
	check.Equal(t, total, uint64(2000))
	check.Equal(t, MostFirst(row.Referrers)[0].Name, "")
}

// Frequent names displace those that came first but are rare. All visits are counted, most of them under
// their names.
func TestFrequentNamesDisplaceRareOnes(t *testing.T) {
	row, invented := &pb.Visits{}, map[string]uint64{}
	for i := range roomForNames.Names {
		invented[fmt.Sprint(i)] = 10
	}
	Merge(row, &pb.Visits{Referrers: invented})
	for i := range 100 {
		Merge(row, &pb.Visits{Referrers: map[string]uint64{"often.example": 2, "seldom.example": 1}})
		AddName(&row.Referrers, fmt.Sprintf("once%d.example", i), 1)
	}
	total := uint64(0)
	for _, n := range MostFirst(row.Referrers) {
		total += n.Count
	}
	check.Equal(t, total, uint64(10*roomForNames.Names+400))
	if often, seldom := row.Referrers["often.example"], row.Referrers["seldom.example"]; often < 180 || often > 200 || seldom < 80 || seldom > 100 {
		t.Errorf("%d of 200 and %d of 100 visits have their names; want 180 to 200 and 80 to 100",
			often, seldom)
	}
}

// Until the cluster uses version 3, the names that came first stay.
func TestFirstNamesStayBeforeVersion3(t *testing.T) {
	row := map[string]uint64{}
	for n := range olderRoom.Names + 6 {
		addFirstNames(&row, map[string]uint64{fmt.Sprint(n): 1})
	}
	addFirstNames(&row, map[string]uint64{"often.example": 1000})
	check.Equal(t, len(row), olderRoom.Names+1)
	check.Equal(t, row["often.example"], uint64(0))
}

// Replicas that apply the same command keep the same names.
func TestNamesBeyondTheBoundAreTheSameEverywhere(t *testing.T) {
	add := map[string]uint64{}
	for i := range 3 * roomForNames.Names {
		add[fmt.Sprint(i)] = 1
	}
	first := &pb.Visits{}
	Merge(first, &pb.Visits{Browsers: add})
	for range 20 {
		again := &pb.Visits{}
		Merge(again, &pb.Visits{Browsers: add})
		if !proto.Equal(first, again) {
			t.Fatal("two iteration orders of the same map led to different rows")
		}
	}
}

func TestEncodedRowsMergeLikeDecodedOnes(t *testing.T) {
	l, random := New(&txn.Txn{State: &pb.ClusterState{Version: cmdset.VisitDetails}}), rand.New(rand.NewPCG(3, 4))
	var row []byte
	want := &pb.Visits{}
	for step := range 100 {
		add := &pb.Visits{
			Visits:     2,
			Bots:       1,
			Days:       []uint32{700},
			Counts:     []uint64{2},
			Hours:      []uint32{700 * 24},
			HourCounts: []uint64{2},
		}
		AddCountry(add, CountryOf("DE"), 1)
		add.Countries = append(add.Countries, lastCountry+1, 7) // malformed
		add.CountryCounts = append(add.CountryCounts, 1)
		add.Referrers, add.Systems = map[string]uint64{}, map[string]uint64{strings.Repeat("x", 2*step): 1}
		for range []int{0, 1, 3, 3 * step}[step%4] {
			add.Referrers[fmt.Sprint(random.IntN(300))] = random.Uint64N(1000)
		}
		again, _ := l.addToRow("a", row, add)
		row, _ = l.addToRow("a", row, add)
		got := &pb.Visits{}
		check.Equal(t, proto.Unmarshal(row, got), nil)
		mergeVisits(want, add, addOlderNames)
		addHoursAndCountries(want, add, plus)
		if !proto.Equal(got, want) || !bytes.Equal(row, again) || len(got.Countries) != 1 {
			t.Fatalf("step %d: %v, want %v", step, got, want)
		}
	}
}
