package lists

import (
	"cmp"
	"context"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/store"
)

// This file finds and counts the links that people have visited. The table link_visits serves as their index: it is
// ordered by key, and has no rows for the other links, unless bots have visited them.

// noLink is the row of a deleted link.
var noLink = []byte{linkDeletedField << 3, 1}

// eachVisitedByPeople is eachFrom for source.isVisited. It passes the other rows of link_visits as deleted links,
// so that they count a little toward the limit of a search.
func (l *listing) eachVisitedByPeople(from, end string, visit candidate) error {
	var failed error
	err := l.Scan(store.LinkVisits, []byte(from), []byte(end), func(key, counts []byte) bool {
		var visits visittable.Count
		if visits, failed = visittable.Total(counts); failed != nil {
			return false
		}
		if visits.People() == 0 {
			return visit(key, key, noLink)
		}

		row, ok, err := l.Get(store.Links, key)
		failed = err
		return err == nil && (!ok || visit(key, key, row))
	})
	return cmp.Or(err, failed)
}

// Reach says how many of some links a person has ever visited.
type Reach struct {
	Visited, Links uint64
	Unfolded       int64 // see visittable.Report
}

// ReadReach counts the links with a tag, in a domain or in all domains for "". It reads up to two rows for each of
// them, and fails with the error of ctx if that ends first.
func ReadReach(ctx context.Context, db *store.DB, domain, tag string) (Reach, error) {
	r, err := newReader(db)
	if err != nil {
		return Reach{}, err
	}
	defer r.Close()

	l := &listing{Query: Query{LinkFilter: LinkFilter{Domain: r.narrowDomain(domain)}}, reader: r}
	tags, err := r.spellings(tag)
	if err != nil {
		return Reach{}, err
	}

	var reach Reach
	counts, err := l.current(tagCounts.in(l.Domain))
	if err != nil {
		return Reach{}, err
	}
	if reach.Links, err = l.tagCount(counts, l.Domain, tags[0]); err != nil {
		return Reach{}, err
	}

	for _, ids := range idRanges(l.Domain) {
		visited, err := l.countVisited(ctx, tags[0], ids)
		if err != nil {
			return Reach{}, err
		}
		reach.Visited += visited
	}

	reach.Unfolded, err = visittable.UnfoldedSince(r)
	return reach, err
}

func (l *listing) countVisited(ctx context.Context, tag string, ids idRange) (count uint64, err error) {
	var failed error
	err = l.eachVisited(tag, ids, func(key, row []byte) bool {
		visits, err := visittable.Total(row)
		if err == nil && visits.People() > 0 {
			var hasTag bool
			if _, hasTag, err = l.Get(store.LinkTags, schema.TagKey(tag, string(key))); hasTag {
				count++
			}
		}

		failed = cmp.Or(err, ctx.Err())
		return failed == nil
	})
	return count, cmp.Or(err, failed)
}
