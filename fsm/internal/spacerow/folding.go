package spacerow

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// A key of a case-insensitive key space has several spellings. The key tables store its position, the link
// tables its canonical form, so the key of a new link is made canonical first. A lookup tries the spelling as
// given first, then the canonical form. This way it still finds links that are older than the key space.

// Folding holds the permutations of the case-insensitive key spaces. It is immutable.
type Folding []*keyspace.Permutation

// Canonical returns the canonical form of an ID, or the ID itself if its key belongs to no case-insensitive key space.
// It belongs to one at most, because key spaces do not overlap.
func (f Folding) Canonical(id string) string {
	domain, key := schema.SplitID(id)
	for _, perm := range f {
		if canonical, ok := perm.Canonical(key); ok {
			return schema.LinkID(domain, canonical)
		}
	}
	return id
}

// Has reports whether a key belongs to a case-insensitive key space.
func (f Folding) Has(key string) bool {
	return slices.ContainsFunc(f, func(perm *keyspace.Permutation) bool {
		_, ok := perm.Canonical(key)
		return ok
	})
}
