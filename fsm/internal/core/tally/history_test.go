package tally

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestHistory(t *testing.T) {
	tally := &pb.Tally{Samples: []*pb.Sample{
		{Time: 72 * period, Consumed: 0}, // over a week ago
		{Time: 73 * period, Consumed: 10},
		{Time: 90 * period, Consumed: 50}, // more keys were returned than taken
		{Time: 91 * period, Consumed: 45},
		{Time: 100 * period, Consumed: 145},
		{Time: 101 * period, Consumed: 150}, // from before the clock was set back
	}}
	counts := Counts{Issued: 148, Lost: 4, Burned: 1000}
	used := map[int64]uint64{73: 40, 91: 100, 100: 7}

	periods := History(tally, counts, 100*period+second)
	check.Equal(t, len(periods), 28)
	for i, got := range periods {
		n := int64(73 + i)
		check.Equal(t, got, Period{Start: n * period, Keys: used[n]})
	}
}
