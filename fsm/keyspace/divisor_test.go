package keyspace

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestDivisorAgreesWithTheProcessor(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 20_000 {
		n := max(1<<random.IntN(37)-random.Uint64N(3), 1)
		if random.IntN(2) == 0 {
			n = 1 + random.Uint64N(n)
		}
		multiple := random.Uint64() >> random.IntN(64) / n * n
		for _, x := range []uint64{0, n - 1, n, multiple - 1, multiple, random.Uint64(), math.MaxUint64 / n * n, math.MaxUint64} {
			if q, r := newDivisor(n).divide(x); q != x/n || r != x%n {
				t.Fatalf("%d / %d = %d, remainder %d; want %d, remainder %d", x, n, q, r, x/n, x%n)
			}
		}
	}
}

func TestSmallDivisionIsExact(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 0))
	for n := uint64(minRadix); n <= maxRadix; n++ {
		limit := math.MaxUint64 / n
		for range 1000 {
			multiple := (n + random.Uint64N(limit-n)>>random.IntN(64)) / n * n
			for _, x := range []uint64{0, multiple - 1, multiple, limit - 1} {
				if got := newDivisor(n).divideSmall(x); got != x/n {
					t.Fatalf("%d / %d = %d, want %d", x, n, got, x/n)
				}
			}
		}
	}
}
