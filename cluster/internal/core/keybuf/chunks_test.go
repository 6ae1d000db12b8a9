package keybuf

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// Leases of several tiers overlap in their positions, and arrive in any order.
func TestChunksHoldExactlyTheirKeys(t *testing.T) {
	type key struct {
		space uint32
		pos   uint64
	}
	random := rand.New(rand.NewPCG(1, 0))
	var cs chunks
	held := map[key]bool{}
	for _, i := range random.Perm(600) {
		g := Grant{
			Space: uint32(i % 2),
			Lease: random.Uint64N(7),
			From:  uint64(i / 2 * 3),
			Count: 1 + random.Uint64N(3),
		}
		g.Keys = make([]byte, g.Count)
		cs.add(g)
		for pos := range g.Count {
			held[key{g.Space, g.From + pos}] = true
		}
	}
	for {
		for i := range 2 * 901 {
			if k := (key{uint32(i % 2), uint64(i / 2)}); cs.holds(k.space, k.pos) != held[k] {
				t.Fatalf("%v is held: %t, want %t", k, !held[k], held[k])
			}
		}
		n := 1 + random.IntN(20)
		start, _ := cs.findTier(n)
		if start < 0 {
			break
		}
		taken := cs.cut(nil, cs.findConsecutive(start, n), n)
		for _, g := range taken {
			for pos := range g.Count {
				if !held[key{g.Space, g.From + pos}] || g.Space != taken[0].Space {
					t.Fatalf("%v was not held, or has another length than %v", g, taken[0])
				}
				delete(held, key{g.Space, g.From + pos})
			}
		}
		if got := CountKeys(taken); got != uint64(n) {
			t.Fatalf("%d keys, want %d", got, n)
		}
	}
	if len(held) >= 2*20 {
		t.Errorf("%d keys are left, want fewer than 20 of each length", len(held))
	}
}

// A small request does not search all pieces for consecutive keys. A large one does, to keep its receipt short.
func TestSearchForARowIsProportionalToTheRequest(t *testing.T) {
	b := scattered(5000)
	b.Add(1, b.Encoder, 9, run(20_000, 21_000))
	if grants, _, _ := b.PopForClient(nil, 2); len(grants) != 2 {
		t.Errorf("2 scattered keys: got %v, want 2 grants", grants)
	}
	if grants, _, _ := b.PopForClient(nil, 500); len(grants) != 1 {
		t.Errorf("500 keys have %d grants, want 1", len(grants))
	}
}

// scattered returns a buffer with keys that are not adjacent.
func scattered(keys uint64) *Buffer {
	b := testBuffer(10_000, 1_000_000)
	b.Open(1, time.Now())
	for i := range keys {
		b.Add(1, b.Encoder, 1+i/1024, run(2*i, 2*i+1))
	}
	return b
}

// BenchmarkScatteredKeys measures what holds the lock while a request waits for more keys than there are.
func BenchmarkScatteredKeys(bench *testing.B) {
	for _, keys := range []uint64{5000, 50_000} {
		b := scattered(keys)
		b.PopForClient(nil, 100_000)
		bench.Run(fmt.Sprint("NextRefill/", keys), func(bench *testing.B) {
			for bench.Loop() {
				b.NextRefill(time.Now())
			}
		})
		bench.Run(fmt.Sprint("Holds/", keys), func(bench *testing.B) {
			for bench.Loop() {
				b.Holds(0, keys+1)
			}
		})
	}
}
