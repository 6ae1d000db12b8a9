package shlink

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/internal/shortener/textsearch"
)

const (
	// countedAhead is how many links are read after a page to count the total.
	countedAhead = 20_000
	// fewSearches replaces maxSearches for counting, and in an index, which is slow to search.
	fewSearches = countedAhead / request.MaxPage
)

var errNoIndex = problem.NotSupported.Errorf("sorting would read too many links: order by shortCode-ASC, dateCreated-DESC or visits-DESC, narrow the list with tags[], or use GET /v1/links, which has cursors")

// search finds the first links of a list.
type search struct {
	*listFilter
	h      *Handler
	w      *walk
	wanted int // links up to the end of the page
}

// matches are the outcome of a search.
type matches struct {
	first []countedLink // in order, at least those that are wanted
	total int           // that were counted
	whole bool          // all were counted
}

// filters reports whether the list may leave out links.
func (f *listFilter) filters() bool { return len(f.tags)+len(f.text)+len(f.keep) > 0 }

// has reports whether a link of a stream passes the filters, and is not in an earlier stream.
func (f *listFilter) has(s *stream, l countedLink) bool {
	if domain, _ := fsm.SplitID(l.Key); len(s.query.Texts) > 0 &&
		slices.Contains(f.named, cmp.Or(domain, fsm.DefaultDomain)) {
		return false // its domain has a stream of its own
	}
	return !hasAny(l.Link, s.before) &&
		!slices.ContainsFunc(f.keep, func(keep func(*pb.Link) bool) bool { return !keep(l.Link) })
}

// matchDomains finds the domains whose names contain the text of a filter, because Shlink
// searches those too. As there, the default domain's name counts only in a list of all domains.
func (h *Handler) matchDomains(ctx context.Context, r *http.Request, level cluster.Level, f *listFilter) error {
	if f.text == "" || f.indexed.Domain == fsm.DefaultDomain {
		return nil
	}

	rows, err := h.node.Domains(ctx, level)
	if err != nil {
		return err
	}

	search, others := textsearch.New(f.text), false
	for _, row := range rows {
		name := row.Name
		if name == fsm.DefaultDomain {
			name = h.site.DefaultAuthority(r)
		}
		switch {
		case f.indexed.Domain != "" && row.Name != f.indexed.Domain:
		case search.In([]byte(name)):
			f.named = append(f.named, row.Name)
		default:
			others = true
		}
	}

	if len(f.named) > 0 && !others {
		f.text, f.named = "", nil // every link matches
	}
	return nil
}

// find returns the matching links, from the first match to the end of the requested page. It normally reads the links
// in the requested order and stops early, which is fast if many links match.
//
// In three cases it reads all matches instead, and sorts them itself:
//   - The requested order has no index.
//   - The normal method failed, for example because it found too few matches among the links that it may scan, or
//     because its index is still being built.
//   - The request has a filter, and there are so few links that reading them all is cheap. That gives an exact total.
func (s *search) find() (matches, error) {
	list, domains := s.w.byKey, []string{s.w.domain}
	switch {
	case s.indexed.Order != fsm.ByKey:
		list = s.byIndex
	case s.order != nil:
		found, err := s.sortAll()
		if errors.Is(err, errLongWalk) {
			err = errNoIndex
		}
		return found, err
	default:
		var err error
		if domains, err = s.domains(); err != nil {
			return matches{}, err
		}
		if len(domains) == 1 && len(s.tags) <= 1 {
			return s.readInOrder(list, domains)
		}
	}

	if s.filters() {
		counts, err := s.h.countsIn(s.w.ctx, cluster.Local, s.w.domain)
		if err != nil || int(counts.Links)*max(len(s.tags), 1) <= maxWalk {
			return s.sortAll()
		}
	}

	s.w.restart(fewSearches)
	found, orderErr := s.readInOrder(list, domains)
	if orderErr == nil {
		if !found.whole && s.indexed.Order != fsm.ByKey && len(s.tags)+len(s.text) > 0 {
			s.countByKey(&found)
		}
		return found, nil
	}

	s.w.restart(maxSearches)
	found, err := s.sortAll()
	if errors.Is(err, errLongWalk) && errors.Is(orderErr, fsm.ErrIndexBuilding) {
		err = orderErr
	}
	return found, err
}

// domains returns the domains whose links must be merged, because kgs orders links by domain first.
func (s *search) domains() (names []string, err error) {
	if s.w.domain == "" {
		rows, err := s.h.node.Domains(s.w.ctx, s.w.level)
		if err != nil {
			return nil, err
		}
		s.w.level = cluster.Local
		for _, row := range rows {
			if row.Links > 0 {
				names = append(names, row.Name)
			}
		}
	}

	if len(names) < 2 {
		return []string{s.w.domain}, nil
	}
	return names, nil
}

// byIndex is the lister of an indexed order.
func (s *search) byIndex(level cluster.Level, from fsm.ListQuery) ([]countedLink, string, error) {
	q := s.indexed
	q.Domain = from.Domain
	q.Texts = from.Texts
	q.Tags = from.Tags
	q.After = from.After
	q.Limit = from.Limit
	q.WithVisits = s.byVisits && len(s.tags) > 1

	q.Stop = s.w.stop
	page, err := s.h.node.List(s.w.ctx, level, q)
	links := withoutVisits(page.Links)
	for i, visits := range page.Visits {
		links[i].visits = &pb.Visits{Visits: visits}
	}
	return links, page.Next, err
}

// streams returns a stream for each tag in each domain. A domain whose name matches needs no
// search.
func (s *search) streams(domains ...string) (streams []*stream) {
	tags := s.tags
	if len(tags) == 0 {
		tags = []string{""}
	}

	for i, tag := range tags {
		add := func(domain, text string) {
			streams = append(streams, &stream{query: queryFor(domain, tag, text), before: tags[:i]})
		}

		for _, domain := range s.named {
			add(domain, "")
		}

		for _, domain := range domains {
			if !slices.Contains(s.named, domain) {
				add(domain, s.text)
			}
		}
	}

	return streams
}

// readInOrder merges lists that have the right order. Without filters, it stops after the page,
// because the caller knows the number of all links.
func (s *search) readInOrder(list lister, domains []string) (found matches, err error) {
	streams := s.streams(domains...)
	for _, st := range streams {
		st.query.Limit = min(st.query.Limit, 1+countedAhead/len(streams))
		if !s.filters() {
			st.query.Limit = min(st.query.Limit, s.wanted+1)
		}
	}

	found.whole = true
	err = s.w.merge(streams, list, s.compare, func(from *stream, l countedLink) bool {
		if !s.has(from, l) {
			return true
		}

		found.total++
		if found.total <= s.wanted {
			found.first = append(found.first, l)
			return true
		}

		if !s.w.counting { // the page is complete
			s.w.counting = true
			s.w.left = min(s.w.left, countedAhead-request.MaxPage)
			s.w.searches = fewSearches
		}

		found.whole = s.filters()
		return found.whole
	})
	if err != nil && s.w.counting { // an error only ends the count
		found.whole, err = false, nil
	}

	return found, err
}

// countByKey improves a total. Few enough links may match to count them all, which is faster by
// key.
func (s *search) countByKey(found *matches) {
	s.w.restart(fewSearches)
	s.w.counting = true
	total := 0
	err := s.eachMatch(func(countedLink) error {
		total++
		return nil
	})
	found.total, found.whole = max(found.total, total), err == nil
}

// sortAll reads all matching links, and keeps the first ones.
func (s *search) sortAll() (found matches, err error) {
	err = s.eachMatch(func(l countedLink) (err error) {
		if s.byVisits {
			l.visits, err = s.h.visitsHere(s.w.ctx, l.Key)
		}
		found.total++
		found.first = append(found.first, l)
		if len(found.first) == 2*s.wanted+request.MaxPage {
			slices.SortFunc(found.first, s.compare)
			found.first = slices.Delete(found.first, s.wanted, len(found.first))
		}
		return err
	})

	slices.SortFunc(found.first, s.compare)
	found.whole = true
	return found, err
}

// eachMatch calls visit once for each link of the list, in no particular order.
func (s *search) eachMatch(visit func(countedLink) error) (failed error) {
	for _, st := range s.streams(s.w.domain) {
		err := s.w.each(st, func(from *stream, l countedLink) bool {
			if s.has(from, l) {
				failed = visit(l)
			}
			return failed == nil
		})
		if err = cmp.Or(failed, err); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) compare(a, b countedLink) int {
	if s.order == nil {
		return byShortCode(a, b)
	}
	return s.order(a, b)
}
