package lists

import (
	"cmp"
	"errors"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// maxCounted limits the candidates that are counted for a total, and is the size of the sample
// for an estimate.
const maxCounted = 5000

// total returns the number of links that match: from a counter if there is one, else by
// counting the candidates if they are few, else as an estimate.
func (l *listing) total(s source) (total uint64, exact bool, err error) {
	most, exact, err := l.counter(s)
	if exact || err != nil {
		return most, exact, err
	}

	if s.rest != nil { // has the same links, each once
		scope := s.index.scope()
		s = *s.rest
		if s.index.scope() != scope {
			s = source{index: scope | newest, name: l.Owner}
		}
	}

	if s.index.scope() == ofAll && !s.isVisited && l.CreatedSince == 0 && l.CreatedBefore == 0 {
		s = source{} // has the same links, and needs no lookups
	}

	found, seen, whole, err := l.count(s)
	if whole || err != nil {
		return found, whole, err
	}

	// Generated keys are random, so the first links in key order are a fair sample. Aliases may
	// not be.
	sampled := found
	if s != (source{}) {
		if sampled, seen, _, err = l.count(source{}); err != nil {
			return 0, false, err
		}
	}

	links, err := l.linksIn(l.Domain)
	return min(most, max(found, sampled*links/max(seen, 1))), false, err
}

// counter returns an upper bound for the total, and whether it is the total.
func (l *listing) counter(s source) (count uint64, exact bool, err error) {
	if s.index.scope() == ofTag {
		if counts, err := l.current(tagCounts.in(l.Domain)); !errors.Is(err, ErrBuilding) {
			count, failed := l.tagCount(counts, l.Domain, s.name)
			return count, l.Conditions() == 1, cmp.Or(err, failed)
		}
	}

	if l.Owner != "" {
		owner := &pb.Owner{}
		err = schema.GetRow(l, store.Owners, []byte(l.Owner), owner)
		return owner.Links, l.Conditions() == 1 && l.Domain == "", err
	}

	count, err = l.linksIn(l.Domain)
	return count, l.Conditions() == 0, err
}

// count returns how many of the first links of a source match, and whether it has seen all.
func (l *listing) count(s source) (found, seen uint64, whole bool, err error) {
	next, err := l.search(s, "", maxCounted, func(_ []byte, link *pb.Link) bool {
		seen++
		if link != nil {
			found++
		}
		return true
	})
	return found, seen, next == "", err
}
