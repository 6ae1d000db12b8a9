package spacerow

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

func TestIndexFindsEveryKeySpaceOfAKeyAndFewOthers(t *testing.T) {
	spaces := []keyspace.Space{
		{Alphabet: keyspace.Base62, Length: 6},
		{Alphabet: keyspace.Base62, Length: 5, Prefix: "a"}, // overlaps with the first
		{Alphabet: keyspace.Base62, Length: 6, Prefix: "a", Check: true},
		{Alphabet: "0123456789_-", Length: 11},
	}
	for i := range 100 {
		spaces = append(spaces, keyspace.Space{
			Alphabet:        "0123456789ABCDEF",
			Length:          6 + i%2,
			Prefix:          fmt.Sprintf("V%d_", i),
			CaseInsensitive: i%3 == 0,
		})
	}
	var perms []*keyspace.Permutation
	for _, s := range spaces {
		perm, err := keyspace.NewPermutation(s, make([]byte, keyspace.CipherKeySize))
		if err != nil {
			t.Fatal(err)
		}
		perms = append(perms, perm)
	}
	index := NewIndex(perms)
	for _, of := range perms {
		made := string(of.AppendKey(nil, 7))
		for _, key := range []string{made, strings.ToLower(made), made[1:], made + "0", "", strings.Repeat("a", 256+6)} {
			found := index.Candidates(key)
			if len(found) > 2 || !slices.IsSorted(found) {
				t.Errorf("Candidates(%q) = %v, want at most two, in ascending order", key, found)
			}
			for i, perm := range perms {
				if _, has := perm.Position(key); has && !slices.Contains(found, i) {
					t.Errorf("Candidates(%q) = %v, want also %d, which is %v", key, found, i, spaces[i])
				}
			}
		}
	}
}
