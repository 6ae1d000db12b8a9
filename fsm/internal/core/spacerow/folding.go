package spacerow

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// In a case-insensitive key space, a key has several spellings, such as "ab12cd" and "AB12CD". A new link is
// stored under the canonical spelling, which has the case of the alphabet. But a link that was created before
// the key space keeps its original spelling. So a lookup first tries the key as given, and then the canonical
// spelling.

// Folding converts keys to their canonical case. It holds the permutations of the
// case-insensitive key spaces, and is immutable. The zero value has none.
type Folding struct {
	perms []*keyspace.Permutation
	index Index
}

// NewFolding returns the Folding of those permutations that are case-insensitive. The caller
// passes only those of key spaces whose keys can get links, because others may overlap.
func NewFolding(all []*keyspace.Permutation) Folding {
	perms := slices.DeleteFunc(slices.Clone(all), func(p *keyspace.Permutation) bool {
		return !p.Space().CaseInsensitive
	})
	return Folding{perms: perms, index: NewIndex(perms)}
}

// IsEmpty reports whether no key space is case-insensitive.
func (f Folding) IsEmpty() bool { return len(f.perms) == 0 }

// Canonical returns a link ID with its key in canonical case. Links are stored under that ID, so all
// spellings of a key find the same link. If the key belongs to no case-insensitive key space, Canonical
// returns id unchanged.
func (f Folding) Canonical(id string) string {
	domain, key := schema.SplitID(id)
	if canonical, ok := f.fold(key); ok {
		return schema.LinkID(domain, canonical)
	}
	return id
}

// Has reports whether a key belongs to a case-insensitive key space.
func (f Folding) Has(key string) bool {
	_, ok := f.fold(key)
	return ok
}

// fold returns a key in the case in which its key space issues it. ok is false if no key space of f
// has the key. At most one has it, because key spaces whose keys can get links do not overlap.
func (f Folding) fold(key string) (canonical string, ok bool) {
	for _, i := range f.index.Candidates(key) {
		if canonical, ok := f.perms[i].Canonical(key); ok {
			return canonical, true
		}
	}
	return "", false
}
