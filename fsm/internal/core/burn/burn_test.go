package burn

import (
	"math"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// digits returns the row of a key space with a million keys, which grows.
func digits() *pb.Keyspace {
	return &pb.Keyspace{Id: 1, Name: "default", Alphabet: "0123456789", Length: 6, PermutationKey: make([]byte, 32)}
}

func named(position uint64) Floors {
	return Floors{Named: []*pb.Floor{{Keyspace: "default", Position: position}}}
}

func TestMargins(t *testing.T) {
	const small, large = 1_000_000, 1_000_000_000_000
	for name, c := range map[string]struct {
		margin       Margin
		small, large uint64
	}{
		"own":                  {OwnMargin(), 10_000, 100_000},
		"adopted":              {AdoptedMargin(false), 10_000, 10_000_000},
		"adopted, with growth": {AdoptedMargin(true), 100_000, 10_000_000},
		"not widened":          {OwnMargin().Widened(false), 10_000, 100_000},
		"automatic":            {OwnMargin().Widened(true), 100_000, 1_000_000_000},
		"with jumps":           {OwnMargin().WithJumps(true), 60_000, 50_000_100_000},
	} {
		if s, l := c.margin.Of(small), c.margin.Of(large); s != c.small || l != c.large {
			t.Errorf("%s: %d and %d, want %d and %d", name, s, l, c.small, c.large)
		}
	}
}

func TestTheBurnLimitIsTheHigherOfMarginAndFloor(t *testing.T) {
	row := digits()
	row.HighWaterMark = 2000
	row.Unused = 2000
	row.Used = 7 // seven aliases lie above the high-water mark
	rows := WithFloorAliases(row)
	for name, c := range map[string]struct {
		floors Floors
		margin Margin
		jumps  bool
		want   uint64
	}{
		"own margin":             {Floors{}, OwnMargin(), false, 12_000},
		"margin of a lost log":   {Floors{}, AdoptedMargin(true), false, 102_007},
		"a low floor":            {Floors{Others: 5}, OwnMargin(), false, 12_000},
		"a high floor":           {Floors{Others: 300_000}, OwnMargin(), false, 300_007},
		"a floor with jumps":     {named(300_000), OwnMargin(), true, 350_007},
		"an automatic floor":     {Floors{Auto: true}, OwnMargin(), true, 152_007},
		"a name beats automatic": {Floors{Auto: true, Named: named(20_000).Named}, OwnMargin(), false, 20_007},
		"the highest floor":      {named(math.MaxUint64), OwnMargin(), true, math.MaxUint64},
	} {
		if got, _ := c.floors.Limit(rows[0], rows, nil, c.margin, c.jumps, cmdset.Newest); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestABurnLimitBeyondATierBurnsTheNextOne(t *testing.T) {
	for limit, want := range map[uint64]uint64{999_999: 0, 1_000_000: 1_000_000, 3_500_000: 2_500_000} {
		row := digits()
		SpillOver(row, limit, AdoptedMargin(true))
		next, _ := NextTier(row, nil, nil)
		txntest.Equal(t, [2]uint64{next.HighWaterMark, next.LeasedTo}, [2]uint64{want, want})
	}
}

// The limits are those of FF1 and of the number of characters in a key.
func TestTheLongestTier(t *testing.T) {
	for _, c := range []struct {
		row  *pb.Keyspace
		want pb.Code
	}{
		{&pb.Keyspace{Alphabet: "0123456789", Length: 17, Grow: new(true)}, pb.Code_OK},
		{&pb.Keyspace{Alphabet: "0123456789", Length: 18, Grow: new(true)}, pb.Code_INVALID_KEYSPACE},
		{&pb.Keyspace{Alphabet: keyspace.Base62, Length: 10, Grow: new(true)}, pb.Code_INVALID_KEYSPACE},
		{&pb.Keyspace{
			Alphabet: "0123456789",
			Length:   6,
			Prefix:   strings.Repeat("x", 58),
			Grow:     new(true),
		}, pb.Code_INVALID_KEYSPACE},
		{&pb.Keyspace{Name: "not told to grow", Alphabet: "0123456789", Length: 7}, pb.Code_KEYSPACE_EXHAUSTED},
	} {
		if _, refused := NextTier(c.row, nil, nil); refused.GetCode() != c.want {
			t.Errorf("%v: %v, want %v", c.row, refused, c.want)
		}
	}
}

func TestFloorsMustLeaveKeys(t *testing.T) {
	row := digits()
	row.Grow = new(false)
	row.HighWaterMark = 10_000
	row.Unused = 10_000
	row.Used = 200_000 // all used keys are aliases
	fits := func(f Floors, version uint32) bool { return f.RefuseTooHigh([]*pb.Keyspace{row}, version) == nil }
	txntest.Equal(t, fits(Floors{Others: 749_999}, cmdset.Newest), true)
	txntest.Equal(t, fits(Floors{Others: 750_000}, cmdset.Newest), false) // with the aliases and the range of the jumps
	txntest.Equal(t, fits(Floors{Others: 750_000}, 7), true)              // it does not count aliases
	txntest.Equal(t, fits(named(5_000_000), cmdset.Newest), true)         // growth may have been allowed elsewhere
	txntest.Equal(t, fits(named(1<<62), cmdset.Newest), false)
}
