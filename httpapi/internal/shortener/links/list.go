package links

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

var listOrders = map[string]fsm.Order{"key": fsm.ByKey, "newest": fsm.ByNewest, "updated": fsm.ByUpdated, "visits": fsm.ByVisits, "people": fsm.ByPeople}

// linkPage is a page of the list of links.
type linkPage struct {
	Links    []linkjson.Link `json:"links"`
	Total    *uint64         `json:"total,omitempty"`
	Exact    *bool           `json:"total_exact,omitempty"`
	Cursors  []string        `json:"cursors,omitempty"`
	Progress *progressJSON   `json:"progress,omitempty"`
	Reserved bool            `json:"reserved,omitempty"` // a deleted link has the key in the query
	Next     *string         `json:"next_cursor"`        // null on the last page
}

// List is GET /v1/links.
func (h *Handler) List(ctx context.Context, c echo.Context) error {
	r := c.Request()
	q, err := h.readListQuery(r, access.Domain(c))
	if err != nil {
		return err
	}

	mayMatch, err := readChangeable(c, &q.LinkFilter)
	if err != nil {
		return err
	}

	q.Stop = r.Context().Done() // after its deadline, ctx no longer shows that the client has left
	list, err := h.findLinks(ctx, request.Level(c), q)
	if err != nil {
		return err
	}
	if !mayMatch {
		list = fsm.List{Index: list.Index, Exact: true}
	}

	page := linkPage{Links: make([]linkjson.Link, len(list.Links)), Next: newListCursor(q.Order, list.Next)}
	withPeople := strings.Contains(c.QueryParam("include"), "people")
	withHashes := strings.Contains(c.QueryParam("include"), "password_hashes")
	for i, l := range list.Links {
		page.Links[i] = h.asRead(r, l.Key, l.Link)
		page.Links[i].ReadOnly = !h.mayChange(c, l.Link)
		if q.WithVisits {
			page.Links[i].TotalVisits = &list.Visits[i]
		}
		if withPeople && i < len(list.Bots) {
			page.Links[i].PeopleVisits = new(fsm.VisitCount{Visits: list.Visits[i], Bots: list.Bots[i]}.People())
		}
		if withHashes {
			page.Links[i].PasswordHash = h.exportedHash(c, l.Link)
		}
	}

	for _, position := range list.Positions {
		page.Cursors = append(page.Cursors, *newListCursor(q.Window.Order, position))
	}
	page.Progress = newProgressJSON(q, list)
	page.Reserved = c.QueryParam("key") != "" && slices.ContainsFunc(q.Keys, h.isReserved)
	if q.WithTotal {
		page.Total, page.Exact = &list.Total, &list.Exact
	}

	respond.MarkMutation(c.Response().Header(), list.Index, false)
	return respond.JSON(c, http.StatusOK, page)
}

// IsShortList reports whether List finds its links by their keys, or in an index that has no others.
func (h *Handler) IsShortList(c echo.Context) bool {
	q, err := h.readListQuery(c.Request(), access.Domain(c))
	if q.Order == fsm.ByNewest { // the times only select a part of this index
		q.CreatedSince = 0
		q.CreatedBefore = 0
	}

	switch {
	case err != nil || len(q.Keys) > 0:
		return true
	case q.Window.Order != fsm.ByKey:
		return false
	case len(q.Tags) > 0 || q.Owner != "":
		return q.Conditions() == 1
	}
	return q.Conditions() == 0
}

func (h *Handler) readListQuery(r *http.Request, domain string) (q fsm.ListQuery, err error) {
	query := r.URL.Query()
	var known bool
	q.Order, known = listOrders[query.Get("order")]
	if !known && query.Has("order") {
		return q, problem.Field("order").Value("%.40q", query.Get("order")).Invalidf("want key, newest, updated, visits or people")
	}
	if q.Limit, err = request.PageLimit(query); err != nil {
		return q, err
	}
	if q.After, err = decodeListCursor(q.Order, query.Get("cursor")); err != nil {
		return q, err
	}

	for part := range strings.SplitSeq(query.Get("include"), ",") {
		switch {
		case part == "total":
			q.WithTotal = true
		case part == "visits", part == "people":
			q.WithVisits = true
		case part == "password_hashes": // see List
		case query.Has("include"):
			return q, problem.Field("include").Value("%.40q", part).Invalidf("want total, visits, people or password_hashes, or several with commas")
		}
	}

	if text := query.Get("no_owner"); query.Has("no_owner") && text != "true" && text != "false" {
		return q, problem.Field("no_owner").Value("%.40q", text).Invalidf("want true or false")
	}
	if q.LinkFilter, err = h.linkFilter(filterParams(query), r); err != nil {
		return q, err
	}
	if q.Title, q.Visited, err = linkjson.FilterParams(query); err != nil {
		return q, err
	}
	q.Domain = domain

	err = cmp.Or(h.readKey(query, &q), readWindow(query, &q))
	return q, err
}

// In other orders than by key, a cursor starts with its order. No key starts with such a byte.

func newListCursor(order fsm.Order, next string) *string {
	if order != fsm.ByKey && next != "" {
		next = string([]byte{byte(order)}) + next
	}
	return request.NewCursor(next)
}

func decodeListCursor(order fsm.Order, cursor string) (string, error) {
	issuedIn, position, err := splitCursor(cursor)
	if position != "" && issuedIn != order {
		return "", problem.Field("cursor").Invalidf("it belongs to a list in another order")
	}
	return position, err
}

// splitCursor returns the order of the list that has issued a cursor, and the position in it.
func splitCursor(cursor string) (order fsm.Order, position string, err error) {
	next, err := request.DecodeCursor(cursor, func(next string) bool { return isRanked(next) || request.IsLinkID(next) })
	if isRanked(next) {
		return fsm.Order(next[0]), next[1:], nil
	}
	return fsm.ByKey, next, err
}

// isRanked reports whether a decoded cursor has an order other than by key, a rank and a link.
func isRanked(next string) bool {
	const head = 1 + 8 // order and rank
	if len(next) <= head {
		return false
	}

	order := fsm.Order(next[0])
	return order != fsm.ByKey && order <= fsm.ByPeople && request.IsLinkID(next[head:])
}

// maxEmptyPages bounds how many empty pages of the node one request reads.
const maxEmptyPages = 10

// findLinks returns the next page of a list of links. The node scans only a limited number of links for each page. So
// if few links match, a page can be empty although more pages follow. findLinks skips such pages, but reads at most
// maxEmptyPages pages. The result's Index and Total come from the first page that it read.
func (h *Handler) findLinks(ctx context.Context, level cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	list, err := h.Node.List(ctx, level, q)
	isFirst := q.After == ""
	for n := 1; err == nil && len(list.Links) == 0 && list.Next != "" && n < maxEmptyPages && ctx.Err() == nil; n++ {
		var more fsm.List
		q.After, q.WithTotal = list.Next, false
		more, err = h.Node.List(ctx, cluster.Local, q)
		list.Links = more.Links
		list.Visits = more.Visits
		list.Bots = more.Bots
		list.Next = more.Next
		list.Positions = more.Positions
		list.Progress = addProgress(list.Progress, more)
	}

	list.Total = max(list.Total, uint64(len(list.Links)))
	if isFirst && list.Next == "" {
		list.Total, list.Exact = uint64(len(list.Links)), true
	}
	return list, err
}

var linkStates = map[string]fsm.LinkState{"active": fsm.Active, "scheduled": fsm.Scheduled, "paused": fsm.Paused, "expired": fsm.Expired, "used_up": fsm.UsedUp}

// filterFields are the conditions of a list or a bulk action; nil if absent.
type filterFields struct {
	tags                                      []string
	text, search, owner, since, before, state *string
	noOwner                                   bool
}

// filterParams reads the conditions of a list. An empty search box is no condition.
func filterParams(query url.Values) filterFields {
	f := filterFields{tags: query["tag"], noOwner: query.Get("no_owner") == "true"}
	for name, into := range map[string]**string{"q": &f.text, "search": &f.search, "owner": &f.owner,
		"created_since": &f.since, "created_before": &f.before, "state": &f.state} {
		if query.Has(name) {
			*into = &query[name][0]
		}
	}

	if strictjson.Value(f.text) == "" {
		f.text = nil
	}
	if strings.TrimSpace(strictjson.Value(f.search)) == "" {
		f.search = nil
	}
	return f
}

// linkFilter refuses empty conditions. They usually come from an unset variable, and ignoring
// them would select more links than the client meant.
func (h *Handler) linkFilter(in filterFields, r *http.Request) (f fsm.LinkFilter, err error) {
	if err := cmp.Or(checkCondition("q", in.text), checkCondition("search", in.search), checkCondition("owner", in.owner),
		readCreated("created_since", in.since, &f.CreatedSince), readCreated("created_before", in.before, &f.CreatedBefore)); err != nil {
		return f, err
	}

	f.NoOwner = in.noOwner
	if in.noOwner && in.owner != nil {
		return f, problem.Invalidf("give either owner or no_owner, not both")
	}

	f.State = linkStates[strictjson.Value(in.state)]
	if f.State == 0 && in.state != nil {
		return f, problem.Field("state").Value("%.40q", *in.state).Invalidf("want active, scheduled, paused, expired or used_up")
	}
	if in.text != nil {
		f.Texts = []string{*in.text}
	}

	words := slices.Compact(slices.Sorted(strings.FieldsSeq(strictjson.Value(in.search))))
	if len(words) == 0 && in.search != nil {
		return f, problem.Field("search").Invalidf("want at least one word, or leave it out")
	}

	for _, word := range words {
		if key, ok := h.Site.IDOfShortURL(word, r); ok {
			f.Keys = append(f.Keys, key)
		} else {
			f.Texts = append(f.Texts, word)
		}
	}

	f.Owner, f.Now = strictjson.Value(in.owner), h.Node.Now().UnixMilli()
	f.Tags, err = linkjson.FilterTags(in.tags)
	return f, err
}

func checkCondition(name string, text *string) error {
	if text != nil && (*text == "" || len(*text) > request.MaxFilter) {
		return problem.Field(name).Invalidf("want 1 to %d bytes, or leave it out", request.MaxFilter)
	}
	return nil
}

func readCreated(name string, text *string, into *int64) error {
	at, err := strictjson.ParseTime(name, text)
	*into = strictjson.Value(at)
	if err != nil || text != nil && *text == "" {
		return problem.Field(name).Invalidf(`want a time like "2027-01-31T12:00:00Z" or a date like "2027-01-31"`)
	}
	return nil
}
