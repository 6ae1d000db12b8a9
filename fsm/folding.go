package fsm

import (
	"errors"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A key of a case-insensitive key space has several spellings. The key tables store its position, the link
// tables its canonical form, so the key of a new link is made canonical first. A lookup tries the spelling as
// given first, then the canonical form. This way it still finds links that are older than the key space.

// folding holds the permutations of the case-insensitive key spaces. It is immutable.
type folding []*keyspace.Permutation

// canonical returns the canonical form of an ID, or the ID itself if its key belongs to no case-insensitive key space.
// It belongs to one at most, because key spaces do not overlap.
func (f folding) canonical(id string) string {
	domain, key := SplitID(id)
	for _, perm := range f {
		if canonical, ok := perm.Canonical(key); ok {
			return LinkID(domain, canonical)
		}
	}
	return id
}

// has reports whether a key belongs to a case-insensitive key space.
func (f folding) has(key string) bool {
	return slices.ContainsFunc(f, func(perm *keyspace.Permutation) bool {
		_, ok := perm.Canonical(key)
		return ok
	})
}

// linkKey returns the key under which a link is stored, given the key in a command.
func (m *Machine) linkKey(key string) string {
	if len(m.folding) == 0 || m.batch.Has(store.Links, []byte(key)) {
		return key
	}
	return m.folding.canonical(key)
}

// Find is like Link. But if there has never been a link with this spelling of the key, it looks for the
// canonical form. at is the key of the link found.
func (m *Machine) Find(key string) (at string, link *pb.Link, err error) {
	folding := *m.readFolding.Load() // load before the lookup: from then on, no link is created under another spelling
	link, err = m.Link(key)
	if errors.Is(err, ErrLinkNotFound) && !errors.Is(err, ErrLinkDeleted) {
		if canonical := folding.canonical(key); canonical != key {
			link, err = m.Link(canonical)
			return canonical, link, err
		}
	}
	return key, link, err
}
