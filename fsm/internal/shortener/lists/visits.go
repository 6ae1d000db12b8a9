package lists

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// maxTimelines limits the bytes of timelines that one page reads.
const maxTimelines = 64 << 20

// ReportSum is like SumVisits for a range.
func ReportSum(db *store.DB, domain, tag string, span visittable.Range) (visittable.Report, error) {
	r, err := newReader(db)
	if err != nil {
		return visittable.Report{}, err
	}
	defer r.Close()
	tags, err := r.spellings(tag)
	if err = cmp.Or(r.checkComplete(visitSums), err); err != nil {
		return visittable.Report{}, err
	}
	return visittable.ReportSum(r.Reader, domain, tags[0], span)
}

// VisitsQuery selects links with their visits in a range that has one period.
type VisitsQuery struct {
	visittable.Range
	Domain, Tag string // "" is no condition
	Title       string // as in LinkFilter
	Visited     *bool  // as in LinkFilter
	Limit       int
	// Top selects the links with the most visits in the range. Otherwise all links follow each
	// other by key, from After on.
	Top   bool
	After string
	// Stop ends a long search for the top links when it is closed. It may be nil.
	Stop <-chan struct{}
}

// VisitedLink is a link with its visits.
type VisitedLink struct {
	KeyedLink
	visittable.LinkCount
}

// VisitsPage is the answer to a VisitsQuery.
type VisitsPage struct {
	Links []VisitedLink
	Next  string // as in Page; "" for Top
	// Unranked is 0 if the top links are certain. Otherwise the search was stopped, and this is
	// the most visits that one of the remaining links can have.
	Unranked uint64
	Unfolded int64 // see visittable.Report
}

// ReadVisits returns a page of links, each with its visits in a time range. The counts lack the most recent
// visits, which are still queued (see visittable.Journal). The work for a page is bounded, as in Read. The
// exception is a search for the most visited links, which may read one row for every link that has visits.
func ReadVisits(db *store.DB, q VisitsQuery) (VisitsPage, error) {
	r, err := newReader(db)
	if err != nil {
		return VisitsPage{}, err
	}
	defer r.Close()

	l := &listing{Query: Query{LinkFilter: LinkFilter{Domain: r.narrowDomain(q.Domain)}}, reader: r}
	l.texts = l.searches()
	l.Title = q.Title
	l.Visited = q.Visited
	if q.Tag != "" {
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

	page, err := read(s, q, visittable.NewLinkCounter(r.Reader, q.Range))
	if err == nil {
		page.Unfolded, err = visittable.UnfoldedSince(r)
	}
	return page, err
}

func (l *listing) countByKey(s source, q VisitsQuery, counter *visittable.LinkCounter) (page VisitsPage, err error) {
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
