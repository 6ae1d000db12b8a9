package spacerow

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Index finds the few key spaces to which a string may belong, by its length and its first characters. There may be a
// thousand. The zero value is empty.
type Index struct {
	prefixLengths map[int][]int    // by the length of keys
	spaces        map[string][]int // by indexKey
}

// NewIndex returns the index of a list of permutations.
func NewIndex(perms []*keyspace.Permutation) Index {
	x := Index{map[int][]int{}, map[string][]int{}}
	for i, perm := range perms {
		length, prefix := perm.Space().KeyLength(), perm.Space().Prefix
		if !slices.Contains(x.prefixLengths[length], len(prefix)) {
			x.prefixLengths[length] = append(x.prefixLengths[length], len(prefix))
		}
		key := string(indexKey(nil, length, prefix))
		x.spaces[key] = append(x.spaces[key], i)
	}
	return x
}

// Candidates returns the places in the list of those permutations that may have the key, in ascending order. The
// caller must not modify the result.
func (x Index) Candidates(key string) (places []int) {
	var room [64]byte
	for _, n := range x.prefixLengths[len(key)] {
		if more := x.spaces[string(indexKey(room[:0], len(key), key[:n]))]; places == nil {
			places = more
		} else if more != nil {
			places = slices.Concat(places, more)
			slices.Sort(places)
		}
	}
	return places
}

// indexKey appends the length of a key, and its prefix without the bit that tells upper from lower case.
func indexKey(dst []byte, length int, prefix string) []byte {
	dst = append(dst, byte(length))
	for i := range len(prefix) {
		dst = append(dst, prefix[i]&^0x20)
	}
	return dst
}
