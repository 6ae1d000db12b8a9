package forward

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Each call gets as many keys as it wanted, and all of them together what came.
func TestShareGivesEachItsPart(t *testing.T) {
	perm, err := keyspace.NewPermutation(keyspace.Space{Alphabet: keyspace.Base62, Length: 6}, make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		counts := rapid.SliceOfN(rapid.IntRange(1, 5), 1, 20).Draw(t, "counts")
		calls := make([]*keyCall, len(counts))
		left := 0
		for i, n := range counts {
			calls[i] = &keyCall{count: n}
			left += n
		}
		a := &clusterpb.TakeAnswer{}
		for lease := uint64(1); left > 0; lease++ {
			n := rapid.IntRange(1, left).Draw(t, "grant")
			from := uint64(rapid.IntRange(0, 1000).Draw(t, "from"))
			a.Grants = append(a.Grants, &pb.Grant{Lease: lease, From: from, Count: uint64(n)})
			a.Keys = perm.AppendKeys(a.Keys, from, uint64(n))
			left -= n
		}
		if err := distribute(a, calls); err != nil {
			t.Fatal(err)
		}
		var keys []byte
		var grants []*pb.Grant
		for i, c := range calls {
			got := 0
			for _, g := range c.grants {
				if want := perm.AppendKeys(nil, g.From, g.Count); string(g.Keys) != string(want) {
					t.Fatalf("positions from %d with keys %s, want %s", g.From, g.Keys, want)
				}
				keys = append(keys, g.Keys...)
				got += int(g.Count)
				if last := len(grants) - 1; last >= 0 && grants[last].Lease == g.Lease {
					grants[last].Count += g.Count
				} else {
					grants = append(grants, &pb.Grant{Lease: g.Lease, From: g.From, Count: g.Count})
				}
			}
			if got != counts[i] {
				t.Fatalf("call %d got %d keys, want %d", i, got, counts[i])
			}
		}
		same := func(a, b *pb.Grant) bool { return a.Lease == b.Lease && a.From == b.From && a.Count == b.Count }
		if string(keys) != string(a.Keys) || !slices.EqualFunc(grants, a.Grants, same) {
			t.Fatalf("%s as %v, want %s as %v", keys, grants, a.Keys, a.Grants)
		}
	})
}

// An answer that does not add up gives nobody a key.
func TestShareRefusesWhatDoesNotAddUp(t *testing.T) {
	grants := func(counts ...uint64) (gs []*pb.Grant) {
		for _, n := range counts {
			gs = append(gs, &pb.Grant{Lease: 1, Count: n})
		}
		return gs
	}
	for name, a := range map[string]*clusterpb.TakeAnswer{
		"no keys":          {Grants: grants(3)},
		"half a key":       {Grants: grants(3), Keys: make([]byte, 17)},
		"too few":          {Grants: grants(2), Keys: make([]byte, 12)},
		"too many":         {Grants: grants(4), Keys: make([]byte, 24)},
		"an empty grant":   {Grants: grants(3, 0), Keys: make([]byte, 18)},
		"a huge grant":     {Grants: grants(1<<63, 1<<63, 3), Keys: make([]byte, 18)},
		"nothing":          {},
		"a key of nothing": {Grants: grants(1, 2), Keys: []byte{}},
	} {
		calls := []*keyCall{{count: 1}, {count: 2}}
		if err := distribute(a, calls); !errors.Is(err, rpc.ErrNoAnswer) ||
			calls[0].grants != nil ||
			calls[1].grants != nil {
			t.Errorf("%s: distribute = %v, with the grants %v and %v; want ErrNoAnswer and none",
				name, err, calls[0].grants, calls[1].grants)
		}
	}
}
