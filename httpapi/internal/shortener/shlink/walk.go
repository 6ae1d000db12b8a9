package shlink

import (
	"context"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// maxWalk is how many links one request may read. A request that would read more is refused. Reading 100,000 links
// takes about 0.06 s of CPU time, or 0.35 s with their visits.
//
// A request can need that many links because Shlink's lists have numbered pages, arbitrary sort orders and totals. To
// serve page 50, kgs must read the links of the 49 pages before it. And kgs must read all matching links to sort them
// in an order that has no index, or to list the visits of a tag or of all links.
const maxWalk = 100_000

// maxSearches limits how many pages of links one request may read while it searches for a text. maxWalk does not bound
// that work, because it counts only matches, and a search may scan many links for each match.
//
// A page ends after 1,000 matches or 20,000 scanned links. So a search that finds 100,000 matches (100 pages) among two
// million links (another 100 pages) stays within the limit.
const maxSearches = 200

var errLongWalk = problem.NotSupported.Errorf("this request would read too many links: narrow it with tags[], or use GET /v1/links, which has cursors")

// lister returns a page of links, and the position after which the next one starts.
type lister func(level cluster.Level, q fsm.ListQuery) (links []countedLink, next string, err error)

// walk reads links for one request, within its limits.
type walk struct {
	byKey  lister
	ctx    context.Context
	stop   <-chan struct{} // closed when the client leaves, even after the deadline of ctx
	level  cluster.Level   // of the next page: Local after the first one, which has made this node current
	domain string          // of the request; "" for all

	left     int // links that may still be read
	searches int // pages that may still be read with a text

	counting bool // only counts links and keeps none
}

func (h *Handler) newWalk(ctx context.Context, c echo.Context, level cluster.Level) *walk {
	w := &walk{ctx: ctx, stop: c.Request().Context().Done(), level: level, domain: access.Domain(c)}
	w.byKey = func(level cluster.Level, q fsm.ListQuery) ([]countedLink, string, error) {
		page, err := h.node.List(ctx, level, q)
		return withoutVisits(page.Links), page.Next, err
	}
	w.restart(maxSearches)
	return w
}

func withoutVisits(links []fsm.KeyedLink) []countedLink {
	counted := make([]countedLink, len(links))
	for i, l := range links {
		counted[i].KeyedLink = l
	}
	return counted
}

// restart renews the limits for another way to the same answer.
func (w *walk) restart(searches int) {
	w.left = maxWalk + 1 // one more link shows whether there are more
	w.searches = searches
	w.counting = false
}

// stream is a list that a walk reads page by page.
type stream struct {
	query  fsm.ListQuery
	before []string      // the tags of earlier streams, which have their links too
	links  []countedLink // read, but not visited yet
	done   bool
}

// queryFor returns the query for the links of a domain that have a tag and contain a text. An empty
// tag or text is no condition.
func queryFor(domain, tag, text string) fsm.ListQuery {
	q := fsm.ListQuery{Limit: request.MaxPage}
	q.Domain = domain
	if tag != "" {
		q.Tags = []string{tag}
	}
	if text != "" {
		q.Texts = []string{text}
	}
	return q
}

// fill reads pages until the stream has a link or is done.
func (w *walk) fill(s *stream, list lister) (err error) {
	for len(s.links) == 0 && !s.done {
		if err := w.ctx.Err(); err != nil {
			return err
		}
		if w.left <= 0 || w.searches <= 0 {
			return errLongWalk
		}

		if s.links, s.query.After, err = list(w.level, s.query); err != nil {
			return err
		}

		w.level, s.done = cluster.Local, s.query.After == ""
		w.left -= len(s.links)
		if len(s.query.Texts) > 0 && !s.done {
			w.searches--
		} else if !s.done { // the node has passed deleted links instead
			w.left -= s.query.Limit - len(s.links)
		}
	}
	return nil
}

// each calls visit for the links of a stream until it returns false.
func (w *walk) each(s *stream, visit func(*stream, countedLink) bool) error {
	return w.merge([]*stream{s}, w.byKey, nil, visit)
}

// merge is each for several streams that have the same order.
func (w *walk) merge(streams []*stream, list lister, order func(a, b countedLink) int, visit func(*stream, countedLink) bool) error {
	var ready []*stream // by their next link, the first one last
	enqueue := func(s *stream) error {
		if err := w.fill(s, list); err != nil || len(s.links) == 0 {
			return err
		}
		at, _ := slices.BinarySearchFunc(ready, s, func(a, b *stream) int { return order(b.links[0], a.links[0]) })
		ready = slices.Insert(ready, at, s)
		return nil
	}

	for _, s := range streams {
		if err := enqueue(s); err != nil {
			return err
		}
	}

	for len(ready) > 0 {
		s := ready[len(ready)-1]
		ready = ready[:len(ready)-1]
		if !visit(s, s.links[0]) {
			return nil
		}
		s.links = s.links[1:]
		if err := enqueue(s); err != nil {
			return err
		}
	}

	return nil
}
