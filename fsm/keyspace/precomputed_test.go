package keyspace

import (
	"bytes"
	"testing"
)

func TestPrecomputedKeysAreTheSame(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	for _, s := range []Space{
		{Alphabet: Base62, Length: 6}, {Alphabet: Base62, Length: 5}, {Alphabet: "01", Length: 21},
		{Alphabet: Base62, Length: 4}, {Alphabet: "0123456789", Length: 7}, {Alphabet: "0123456789", Length: 8},
		{Alphabet: "0123456789", Length: 7, Prefix: "a-", Check: true},
		{Alphabet: "0123456789", Length: 6, NoLeadingZero: true},
		{Alphabet: "0123456789", Length: 7, Check: true, NoLeadingZero: true},
	} {
		p := newTestPermutation(t, s)
		fast := p.Precomputed()
		if fast.tables == nil || p.tables != nil {
			t.Fatalf("%s: want tables in the copy only", spaceName(s))
		}
		const count = PrecomputedBatch + 7
		for _, from := range []uint64{p.feistel.sizeB - 100, p.Size() - count} {
			if !bytes.Equal(fast.AppendKeys([]byte("x"), from, count), p.AppendKeys([]byte("x"), from, count)) {
				t.Errorf("%s: the precomputed keys from position %d differ, want the same as without tables", spaceName(s), from)
			}
		}
	}
	if p := newTestPermutation(t, Space{Alphabet: Base62, Length: 7}); p.Precomputed() != p {
		t.Error("Precomputed of 7 characters returned a new permutation, want the same one without tables")
	}
}
