package spacerow

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Index narrows up to a thousand key spaces down to the few that may contain a string, by its
// length and prefix. The zero value is empty.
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

// Candidates returns the permutations that may contain the key, as ascending indexes into the
// list given to NewIndex. The caller must not modify the result.
func (x Index) Candidates(key string) (indexes []int) {
	var buf [64]byte
	for _, n := range x.prefixLengths[len(key)] {
		if more := x.spaces[string(indexKey(buf[:0], len(key), key[:n]))]; indexes == nil {
			indexes = more
		} else if more != nil {
			indexes = slices.Concat(indexes, more)
			slices.Sort(indexes)
		}
	}
	return indexes
}

// indexKey appends a key length and a case-folded prefix to dst.
func indexKey(dst []byte, length int, prefix string) []byte {
	dst = append(dst, byte(length))
	for i := range len(prefix) {
		dst = append(dst, prefix[i]&^0x20)
	}
	return dst
}
