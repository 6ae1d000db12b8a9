package spacerow

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Index narrows up to a thousand key spaces down to the few that may contain a string, by its
// length and prefix. The zero value is empty.
type Index struct {
	prefixLengths map[int][]int    // for each length of keys, the lengths of their prefixes
	spaces        map[string][]int // for each indexKey, the indexes of its permutations
}

// NewIndex indexes permutations by the length and prefix of their keys, so that a search for the
// key space of a string need not try them all.
func NewIndex(perms []*keyspace.Permutation) Index {
	index := Index{prefixLengths: map[int][]int{}, spaces: map[string][]int{}}
	for i, perm := range perms {
		length, prefix := perm.Space().KeyLength(), perm.Space().Prefix
		if !slices.Contains(index.prefixLengths[length], len(prefix)) {
			index.prefixLengths[length] = append(index.prefixLengths[length], len(prefix))
		}

		key := string(indexKey(nil, length, prefix))
		index.spaces[key] = append(index.spaces[key], i)
	}
	return index
}

// Candidates returns the permutations that may contain the key, as ascending indexes into the
// list given to NewIndex. The caller must not modify the result.
func (x Index) Candidates(key string) (indexes []int) {
	var buf [64]byte
	for _, prefixLength := range x.prefixLengths[len(key)] {
		matches := x.spaces[string(indexKey(buf[:0], len(key), key[:prefixLength]))]

		// Usually only one prefix matches, and its list needs no copy.
		if indexes == nil {
			indexes = matches
		} else if matches != nil {
			indexes = slices.Concat(indexes, matches)
			slices.Sort(indexes)
		}
	}
	return indexes
}

// indexKey appends a key length and a case-folded prefix to dst. Folding lets every spelling find
// a case-insensitive key space. It may add false candidates, which the permutation then rejects.
func indexKey(dst []byte, length int, prefix string) []byte {
	// The two cases of an ASCII letter differ in this bit.
	const caseBit = 0x20

	dst = append(dst, byte(length))
	for i := range len(prefix) {
		dst = append(dst, prefix[i]&^caseBit)
	}
	return dst
}
