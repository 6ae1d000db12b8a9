package shlink

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/respond"
)

// maxWalk is how many links one request may read. Shlink's lists have numbered pages, any order and
// totals. kgs has no index of page numbers, so it reads all links before a page. For an order without an
// index, or for the visits of a tag or of all links, it reads all matching links. Requests that would exceed
// the limit are refused. Reading 100,000 links takes about 0.06 s of CPU time, or 0.35 s with their visits.
const maxWalk = 100_000

// maxItems is the last item that a page can reach, because all items up to the page are in memory.
const maxItems = 10_000

// countedAhead is how many links are read after a page to count the total.
const countedAhead = 20_000

// walkWriteTimeout is how long a client may take to receive a response that occupies a slot.
const walkWriteTimeout = 30 * time.Second

var (
	errLongWalk = problem.NotSupported.Errorf("this request would read more than %d links: filter by tags[] and order by shortCode-ASC, dateCreated-DESC or visits-DESC, or use GET /v1/links, which has cursors", maxWalk)
	errDeepPage = problem.NotSupported.Errorf("pages end at item %d: filter the list, or use GET /v1/links, which has cursors", maxItems)
)

// walk reads links for one request, within its limits.
type walk struct {
	links func(context.Context, cluster.Level, fsm.LinkQuery) (cluster.LinkPage, error)
	ctx   context.Context
	level cluster.Level // of the next page: Local after the first one, which has made this node current
	left  int           // links that may still be read

	take    func() (release func(), err error) // waits for a slot, for walks of more than one page
	steps   int
	release func() // nil without a slot

	counting bool // only counts links and keeps none
}

func (h *Handler) newWalk(ctx context.Context, c echo.Context, level cluster.Level) *walk {
	take := func() (func(), error) { return h.walks.Take(ctx, h.access.Client(c)) }
	links := func(ctx context.Context, level cluster.Level, q fsm.LinkQuery) (cluster.LinkPage, error) {
		q.Domain = access.Domain(c)
		return h.node.Links(ctx, level, q)
	}
	return &walk{links: links, ctx: ctx, level: level, take: take, left: maxWalk + 1} // one more shows whether there are more
}

// end releases the slot.
func (w *walk) end() {
	if w.release != nil {
		w.release()
	}
}

// beginResponse is called before the response is written. For a response of up to request.MaxPage links, it
// releases the slot. A larger response keeps the slot while it is in memory, so the client must receive it within
// walkWriteTimeout.
func (w *walk) beginResponse(links int, c echo.Context) {
	if links <= request.MaxPage {
		w.end()
	} else {
		respond.DeadlineOf(c).Within(walkWriteTimeout)
	}
}

// step counts the pages read. Before the second page whose links are kept, it waits for a slot.
func (w *walk) step() (err error) {
	if w.steps++; w.steps == 2 && !w.counting {
		w.release, err = w.take()
	}
	return err
}

// each calls visit for the links that match a query, in the order of w.links, until visit returns false.
// With a text filter, the service may read many more links than it returns. Such a walk uses the largest page
// size, and charges each page to its budget ten times.
func (w *walk) each(q fsm.LinkQuery, visit func(fsm.KeyedLink) bool) error {
	cost := q.Limit
	if q.Text != "" {
		q.Limit, cost = request.MaxPage, 10*request.MaxPage
	}
	for w.left > 0 {
		if err := w.step(); err != nil {
			return err
		}
		page, err := w.links(w.ctx, w.level, q)
		if err != nil {
			return err
		}
		for _, l := range page.Links {
			if !visit(l) {
				return nil
			}
		}
		if page.Next == "" {
			w.left -= len(page.Links)
			return nil
		}
		w.left -= cost
		w.level, q.After = cluster.Local, page.Next
		if err := w.ctx.Err(); err != nil {
			return err
		}
	}
	return errLongWalk
}

// visitsHere returns a link's visits as known to this node, or nil if the link is gone.
func (h *Handler) visitsHere(ctx context.Context, key string) (*pb.Visits, error) {
	_, visits, err := h.node.Visits(ctx, cluster.Local, key)
	if errors.Is(err, fsm.ErrLinkNotFound) || errors.Is(err, fsm.ErrLinkExpired) {
		return nil, nil
	}
	return visits, err
}

// pageOf returns the items of a page.
func pageOf[T any](p pageNumber, items []T) []T {
	from := min((p.page-1)*p.size, len(items))
	return items[from:min(from+p.size, len(items))]
}

type paginationJSON struct {
	CurrentPage        int `json:"currentPage"`
	PagesCount         int `json:"pagesCount"`
	ItemsPerPage       int `json:"itemsPerPage"`
	ItemsInCurrentPage int `json:"itemsInCurrentPage"`
	TotalItems         int `json:"totalItems"`
}

// listJSON is a page of a list.
type listJSON[T any] struct {
	Data       []T            `json:"data"`
	Stats      []tagStatsJSON `json:"stats,omitempty"` // only of tags
	Pagination paginationJSON `json:"pagination"`
}

// newList returns a page. Even without items, there is one page. A page after the last one counts too: Shlink's
// PHP SDK continues until currentPage equals pagesCount, even if the list becomes shorter in the meantime.
func newList[T any](p pageNumber, data []T, total int) listJSON[T] {
	pages := max(p.page, (total+p.size-1)/p.size)
	return listJSON[T]{Data: data, Pagination: paginationJSON{p.page, pages, p.size, len(data), total}}
}

// countedLink is a link with its visits, if they are needed.
type countedLink struct {
	fsm.KeyedLink
	visits *pb.Visits
}

// has reports whether a link passes the filters. before are the tags that have been searched already; a link with
// one of them would be a duplicate.
func (f *listFilter) has(l *pb.Link, before []string) bool {
	return !hasTags(l, before, false) && !slices.ContainsFunc(f.keep, func(keep func(*pb.Link) bool) bool { return !keep(l) })
}

// filters reports whether the list may leave out links.
func (f *listFilter) filters() bool { return len(f.tags)+len(f.text)+len(f.keep) > 0 }

// find returns the links of a page. total counts the matching links read; whole reports whether that is all
// of them. Without filters, find stops after the page, because the caller knows the number of all links.
func (f *listFilter) find(h *Handler, w *walk, p pageNumber) (page []countedLink, total int, whole bool, err error) {
	wanted := p.page * p.size // links up to the end of the page
	step := request.MaxPage
	order, tags := f.order, f.tags
	switch {
	case len(tags) == 0:
		tags = []string{""}
	case len(tags) > 1 && order == nil:
		order = byKey
	}
	if order == nil && !f.filters() {
		step = min(wanted+1, request.MaxPage)
	}
	var first []countedLink // the first links in the requested order, up to the end of the page
	whole = true
	for i, tag := range tags {
		var failed error
		err := w.each(fsm.LinkQuery{Tag: tag, Text: f.text, Limit: step}, func(l fsm.KeyedLink) bool {
			if !f.has(l.Link, tags[:i]) {
				return true
			}
			if total++; order == nil && total > wanted {
				if !w.counting { // the page is complete
					w.counting, w.left = true, min(w.left, countedAhead)
				}
				whole = f.filters()
				return whole
			}
			found := countedLink{KeyedLink: l}
			if f.byVisits {
				found.visits, failed = h.visitsHere(w.ctx, l.Key)
			}
			first = append(first, found)
			if order != nil && len(first) == wanted+request.MaxPage {
				slices.SortFunc(first, order)
				first = slices.Delete(first, wanted, len(first))
			}
			return failed == nil
		})
		if err = cmp.Or(failed, err); err != nil && !w.counting {
			return nil, 0, false, err
		}
		whole = whole && err == nil
	}
	if order != nil {
		slices.SortFunc(first, order)
	}
	return pageOf(p, first), total, whole, nil
}

// findIndexed is like find, but uses the index of the order if there is one. It does not for a filtered list in a
// cluster with at most maxWalk links, because find then returns an exact total.
func (f *listFilter) findIndexed(h *Handler, w *walk, p pageNumber) (page []countedLink, total int, whole bool, err error) {
	if f.indexed.Order == fsm.ByKey || len(f.tags) > 1 {
		return f.find(h, w, p)
	}
	if f.filters() {
		if counts, err := h.countsIn(w.ctx, cluster.Local, f.indexed.Domain); err != nil || counts.Links <= maxWalk {
			return f.find(h, w, p)
		}
	}
	sorted := *f
	fresh := *w // the walk before it has read anything
	sorted.order = nil
	w.links = func(ctx context.Context, level cluster.Level, from fsm.LinkQuery) (cluster.LinkPage, error) {
		q := f.indexed
		q.Tags, q.Texts = f.tags, []string{f.text}
		q.After, q.Limit = from.After, from.Limit
		list, err := h.node.List(ctx, level, q)
		return cluster.LinkPage{Links: list.Links, Next: list.Next}, err
	}
	page, total, whole, indexErr := sorted.find(h, w, p)
	if indexErr == nil {
		if !whole && len(f.tags)+len(f.text) > 0 { // few enough may match to count them all, which is faster by key
			fresh.level, fresh.counting = cluster.Local, true
			_, counted, all, _ := sorted.find(h, &fresh, pageNumber{page: 1}) // an error only ends the count
			total, whole = max(total, counted), all
		}
		return page, total, whole, nil
	}
	w.end()
	*w = fresh
	if page, total, whole, err = f.find(h, w, p); errors.Is(err, errLongWalk) && errors.Is(indexErr, fsm.ErrIndexBuilding) {
		err = indexErr
	}
	return page, total, whole, err
}

func (h *Handler) countVisits(ctx context.Context, links []countedLink) (err error) {
	for i := range links {
		if links[i].visits, err = h.visitsHere(ctx, links[i].Key); err != nil {
			return err
		}
	}
	return nil
}

// List is GET /rest/v3/short-urls.
func (h *Handler) List(ctx context.Context, c echo.Context) error {
	r := c.Request()
	query, err := request.Query(r)
	if err != nil {
		return err
	}
	if query.Get("apiKeyName") != "" {
		return problem.Invalidf("apiKeyName: kgs cannot filter by API key; leave this parameter out").About("apiKeyName")
	}
	level, err := request.ParseLevel(r)
	if err != nil {
		return err
	}
	p, err := readPage(query, 10)
	if err != nil {
		return err
	}
	f, err := readListFilter(query, h.node.Now())
	if err != nil {
		return err
	}
	f.indexed.Domain = access.Domain(c)
	w := h.newWalk(ctx, c, level)
	defer w.end()
	page, total, whole, err := f.findIndexed(h, w, p)
	if err != nil {
		return err
	}
	if !whole && !f.filters() {
		counts, err := h.countsIn(ctx, cluster.Local, f.indexed.Domain)
		if err != nil {
			return err
		}
		total = max(total, int(counts.Links))
	}
	if err := p.check(total); err != nil {
		return err
	}
	if !f.byVisits {
		if err := h.countVisits(ctx, page); err != nil {
			return err
		}
	}
	data := make([]shortURLJSON, len(page))
	for i, l := range page {
		data[i] = h.newShortURLJSON(r, l.Key, l.Link, l.visits)
	}
	w.beginResponse(len(data), c)
	return respond.JSON(c, http.StatusOK, struct {
		ShortURLs listJSON[shortURLJSON] `json:"shortUrls"`
	}{newList(p, data, total)})
}
