package jump

import (
	"iter"
	"math"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

const base62x6 = 56_800_235_584

func TestDistance(t *testing.T) {
	for _, c := range []struct{ size, aliases, least, most uint64 }{
		{1_000_000, 0, 500, 49_500},
		{base62x6, 1_000_000, 28_400_117, 116_326_400},
		{base62x6, 30_000_000, 1_938_432, 3_876_864},
		{1 << 63, 3000, 500_000_000, 49_500_000_000},
	} {
		for random, want := range map[uint64]uint64{0: c.least, c.most - c.least: c.most, c.most - c.least + 1: c.least} {
			if got := Distance(random, c.size, c.size, c.aliases); got != want {
				t.Errorf("%+v: %d gives %d, want %d", c, random, got, want)
			}
		}
	}
}

func TestShortDistance(t *testing.T) {
	for _, c := range []struct{ size, aliases, least, most uint64 }{
		{1_000_000, 0, 500, 1000},
		{base62x6, 1_000_000, 28_400_117, 56_800_235},
		{base62x6, 30_000_000, 1_938_432, 3_876_864},
		{1 << 63, 3000, 500_000_000, 1_000_000_000},
	} {
		for random, want := range map[uint64]uint64{0: c.least, c.most - c.least: c.most, c.most - c.least + 1: c.least} {
			if got := ShortDistance(random, c.size, c.size, c.aliases); got != want {
				t.Errorf("%+v: %d gives %d, want %d", c, random, got, want)
			}
		}
	}
}

func TestAbove(t *testing.T) {
	for floor, want := range map[uint64]uint64{
		1: 50_001, 1_000_000: 1_050_000, 1_000_001: 1_500_001, 11_000_001: 16_000_001,
		1 << 63: 1<<63 + 50_000_000_000, math.MaxUint64 - 1: math.MaxUint64,
	} {
		if got := Above(floor, 1_000_000, 10); got != want {
			t.Errorf("%d gives %d, want %d", floor, got, want)
		}
	}
}

func ring(frontier uint64, free ...keyspace.Run) Ring {
	r := Ring{Size: 1_000_000, Frontier: frontier}
	for _, run := range free {
		r.Free += run.Len()
	}
	r.Runs = func(from uint64) iter.Seq[keyspace.Run] {
		return func(yield func(keyspace.Run) bool) {
			for _, run := range free {
				if run.From = max(run.From, from); run.Len() > 0 && !yield(run) {
					return
				}
			}
		}
	}
	return r
}

func TestLand(t *testing.T) {
	nearlyFull := ring(60_000, keyspace.Run{From: 100, To: 200}, keyspace.Run{From: 10_000, To: 59_600}) // room for 300
	overfull := ring(80_000, keyspace.Run{From: 100, To: 200}, keyspace.Run{From: 10_000, To: 70_000})   // ends at 59,900
	for name, c := range map[string]struct {
		ring                 Ring
		from, distance, want uint64
	}{
		"ahead":                 {ring(70), 70, 500, 570},
		"over leased keys":      {nearlyFull, 150, 60, 10_010},
		"into the room":         {nearlyFull, 59_500, 399, 60_299},
		"round":                 {nearlyFull, 59_500, 400, 100},
		"round at the end":      {ring(999_990, keyspace.Run{From: 5, To: 1000}), 999_990, 30, 25},
		"in a small ring":       {ring(1_000_000, keyspace.Run{From: 5, To: 15}), 7, 503, 10},
		"to the ring's end":     {overfull, 59_500, 399, 59_899},
		"round below free keys": {overfull, 59_500, 400, 100},
		"from above the ring":   {overfull, 65_000, 500, 10_400},
		"nowhere to jump to":    {ring(1_000_000), 7, 500, 7},
	} {
		if got := c.ring.Land(c.from, c.distance); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestLandWithTooManyRuns(t *testing.T) {
	var singles []keyspace.Run
	for pos := uint64(100); pos < 300; pos += 2 {
		singles = append(singles, keyspace.Run{From: pos, To: pos + 1})
	}
	for name, c := range map[string]struct {
		ring        Ring
		least, most uint64 // of the landings
	}{
		"room above the frontier": {ring(9000, singles...), 9500, 10_000},
		"no room for a jump":      {ring(49_800, append(singles, keyspace.Run{From: 300, To: 49_800})...), 100, 50_000},
		"full ring":               {ring(50_200, append(singles, keyspace.Run{From: 300, To: 50_200})...), 100, 50_000}, // ends at 50,200
	} {
		read, runs := 0, c.ring.Runs
		c.ring.MaxRuns = 10
		c.ring.Runs = func(from uint64) iter.Seq[keyspace.Run] {
			return func(yield func(keyspace.Run) bool) {
				runs(from)(func(run keyspace.Run) bool {
					read++
					return yield(run)
				})
			}
		}
		var landings []uint64
		for distance := uint64(500); distance <= 1000; distance++ {
			read = 0
			landings = append(landings, c.ring.Land(100, distance))
			if read > 2*(c.ring.MaxRuns+1) {
				t.Fatalf("%s: a jump of %d reads %d runs, want at most %d", name, distance, read, 2*(c.ring.MaxRuns+1))
			}
		}
		slices.Sort(landings)
		landings = slices.Compact(landings)
		if len(landings) < 500 ||
			landings[0] != c.least ||
			landings[len(landings)-1] != c.most {
			t.Errorf("%s: %d landings from %d to %d, want at least 500 from %d to %d",
				name, len(landings), landings[0], landings[len(landings)-1], c.least, c.most)
		}
	}
}
