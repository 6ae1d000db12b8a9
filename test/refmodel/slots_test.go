package refmodel

import (
	"math/rand/v2"
	"testing"
)

// After random changes, slots have the numbers of a plain array.
func TestSlotsAreAnArray(t *testing.T) {
	const size = 6 * pageSize
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		position := func() uint64 { // often at the edge of a page
			return (random.Uint64N(6)*pageSize + []uint64{0, 0, 1, pageSize - 1, random.Uint64N(pageSize)}[random.IntN(5)]) % size
		}
		s, want := slots{far: map[uint64]uint32{}}, make([]uint32, size)
		for n := uint32(1); n < 20; n++ {
			a, b := position(), position()
			from, to := min(a, b), max(a, b)
			var zeros uint64
			for _, had := range want[from:to] {
				if had == 0 {
					zeros++
				}
			}
			if got := s.count(from, to); got != to-from-zeros {
				t.Fatalf("seed %d: %d numbers in [%d, %d), want %d", seed, got, from, to, to-from-zeros)
			}
			switch random.IntN(4) {
			case 0:
				s.grow(a)
			case 1:
				if got := s.fill(from, to, n); got != zeros {
					t.Fatalf("seed %d: filled %d in [%d, %d), want %d", seed, got, from, to, zeros)
				}
				for pos := from; pos < to; pos++ {
					if want[pos] == 0 {
						want[pos] = n
					}
				}
			default:
				want[a] = n * random.Uint32N(2)
				s.set(a, want[a])
			}
			for pos := uint64(0); pos < size; {
				spanned, end := s.span(pos, size)
				for ; pos < end; pos++ {
					if got := s.get(pos); got != want[pos] || spanned != want[pos] {
						t.Fatalf("seed %d: position %d has %d, and its span %d, want %d", seed, pos, got, spanned, want[pos])
					}
				}
			}
		}
	}
}
