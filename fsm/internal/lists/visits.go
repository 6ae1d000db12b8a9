package lists

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// maxRanked limits the links among which the top links of a range are searched.
	maxRanked = 10_000
	// maxTimelines limits the bytes of timelines that one query reads.
	maxTimelines = 64 << 20
)

// ReportSum is like SumVisits for a range.
func ReportSum(db *store.DB, domain, tag string, span tally.Range) (tally.Report, error) {
	r, err := newReader(db)
	if err != nil {
		return tally.Report{}, err
	}
	defer r.Close()
	tags, err := r.spellings(tag)
	if err = cmp.Or(r.checkComplete(visitSums), err); err != nil {
		return tally.Report{}, err
	}
	return tally.ReportSum(r.Reader, domain, tags[0], span)
}

// VisitsQuery selects links with their visits in a range that has one period.
type VisitsQuery struct {
	tally.Range
	Domain, Tag string // "" is no condition
	Limit       int
	// Top selects the links with the most visits in the range. Otherwise all links follow each other by key, from
	// After on.
	Top   bool
	After string
}

// VisitedLink is a link with its visits.
type VisitedLink struct {
	KeyedLink
	tally.LinkCount
}

// VisitsPage is the answer to a VisitsQuery.
type VisitsPage struct {
	Links []VisitedLink
	Next  string // as in Page; "" for Top
	// Unranked is 0 if the top links are certain. Otherwise the search has reached its limit, and this is the most
	// visits that one of the remaining links can have.
	Unranked uint64
}

// ReadVisits returns links with their visits, without those in the journal. Its work is bounded like that of Read.
func ReadVisits(db *store.DB, q VisitsQuery) (VisitsPage, error) {
	r, err := newReader(db)
	if err != nil {
		return VisitsPage{}, err
	}
	defer r.Close()
	l := &listing{Query: Query{LinkFilter: LinkFilter{Domain: r.narrowDomain(q.Domain)}}, reader: r}
	if l.texts = l.searches(); q.Tag != "" {
		l.Tags = []string{q.Tag}
	}
	read := l.countByKey
	if q.Top {
		l.Order, read = ByVisits, l.rank
	}
	s, err := l.chooseSource()
	if err != nil {
		return VisitsPage{}, err
	}
	return read(s, q, tally.NewLinkCounter(r.Reader, q.Range))
}

func (l *listing) countByKey(s source, q VisitsQuery, counter *tally.LinkCounter) (page VisitsPage, err error) {
	var failed error
	page.Next, err = l.search(s, q.After, maxVisited, func(key []byte, link *pb.Link) bool {
		if len(page.Links) == q.Limit || counter.Bytes() > maxTimelines {
			return false
		}
		if link != nil {
			found := VisitedLink{KeyedLink: KeyedLink{string(key), link}}
			found.LinkCount, failed = counter.Count(found.Key)
			page.Links = append(page.Links, found)
		}
		return failed == nil
	})
	return page, cmp.Or(err, failed)
}

// rank needs no index for each range. It goes through the links by their visits of all time, which no range exceeds,
// and stops once those are too few for a place (Fagin's threshold algorithm).
func (l *listing) rank(s source, q VisitsQuery, counter *tally.LinkCounter) (page VisitsPage, err error) {
	score := func(c tally.LinkCount) uint64 {
		if q.WithoutBots {
			return c.InRange.People()
		}
		return c.InRange.Visits
	}
	var failed error
	rest, toBeat := uint64(math.MaxInt64), uint64(0) // the most visits that a further link can have; those of the last place
	next, err := l.search(s, "", maxRanked, func(key []byte, link *pb.Link) bool {
		found := VisitedLink{KeyedLink: KeyedLink{string(key), link}}
		if link == nil {
			return true
		}
		found.LinkCount, failed = counter.Count(found.Key)
		if rest = found.AllTime.Visits; score(found.LinkCount) > toBeat {
			at, _ := slices.BinarySearchFunc(page.Links, score(found.LinkCount)-1, func(l VisitedLink, less uint64) int {
				return cmp.Compare(less, score(l.LinkCount))
			})
			page.Links = slices.Insert(page.Links, at, found)
			if len(page.Links) >= q.Limit {
				page.Links = page.Links[:q.Limit]
				toBeat = score(page.Links[q.Limit-1].LinkCount)
			}
		}
		return failed == nil && rest > toBeat && counter.Bytes() <= maxTimelines
	})
	if next != "" { // the search may have passed links of other domains
		rest = min(rest, ^binary.BigEndian.Uint64([]byte(next)))
	}
	if (next != "" || counter.Bytes() > maxTimelines) && rest > toBeat {
		page.Unranked = rest
	}
	return page, cmp.Or(err, failed)
}
