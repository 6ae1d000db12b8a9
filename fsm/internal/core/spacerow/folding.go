package spacerow

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// A key of a case-insensitive key space has several spellings. The key tables store its
// position, the link tables its canonical form, so the key of a new link is made canonical
// first. A lookup tries the spelling as given first, then the canonical form. This way it still
// finds links that are older than the key space.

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

// Canonical returns the canonical form of an ID, or the ID itself if its key belongs to no
// case-insensitive key space.
//
// Links are stored under that form, so all spellings of a key find the same link.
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
