package visitreports

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/httpapi/visitcsv"
)

const (
	usualTop = 10
	// maxStall limits how long one page of a file may take to be read.
	maxStall = time.Minute
)

// TopLinks is GET /v1/visits/top.
func (h *Handler) TopLinks(ctx context.Context, c echo.Context) error {
	q, links, err := h.readLinksQuery(ctx, c)
	if err != nil {
		return err
	}

	links.Top = true
	if !c.QueryParams().Has("limit") {
		links.Limit = usualTop
	}
	page, err := h.Node.VisitedLinks(ctx, request.Level(c), links)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, h.linksJSON(c, q, page))
}

// Reach is GET /v1/visits/reach.
func (h *Handler) Reach(ctx context.Context, c echo.Context) error {
	tag, err := readTag(c.QueryParams())
	if err != nil {
		return err
	}
	if tag == "" {
		return problem.Field("tag").Invalidf("name the tag whose links to count")
	}

	readAt := h.readTime(ctx, c)
	reach, err := h.Node.Reach(ctx, request.Level(c), access.Domain(c), tag)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, client.Reach{
		Visited: int(reach.Visited),
		Links:   int(reach.Links),
		Counted: counted(readAt, reach.Unfolded),
	})
}

// VisitedLinks is GET /v1/visits/links.
func (h *Handler) VisitedLinks(ctx context.Context, c echo.Context) error {
	q, links, err := h.readLinksQuery(ctx, c)
	if err != nil {
		return err
	}

	if q.table != "" {
		if c.QueryParams().Has("limit") || links.After != "" {
			return problem.Invalidf("a CSV file has all links: leave out limit and cursor")
		}
		links.Limit = request.MaxPage
	}

	page, err := h.Node.VisitedLinks(ctx, request.Level(c), links)
	switch {
	case err != nil:
		return err
	case q.table == "":
		return respond.JSON(c, http.StatusOK, h.linksJSON(c, q, page))
	}

	markCounted(c, counted(q.readAt, page.Unfolded))
	respond.Attach(c, respond.TypeCSV, "visits-by-link.csv")
	if c.Request().Method == http.MethodHead {
		return c.NoContent(http.StatusOK)
	}

	finish := conns.ResetUnlessFinished(c.Response(), c.Request())
	err = h.writeLinks(c, q, links, page)
	finish(err)
	if err != nil {
		panic(http.ErrAbortHandler) // a part of the file must not look complete
	}
	return nil
}

// writeLinks writes a CSV file from its first page on. The deadline of the request only applies
// to that one.
func (h *Handler) writeLinks(c echo.Context, q visitQuery, links fsm.VisitedQuery, page fsm.VisitedLinks) error {
	for lines := []byte(visitcsv.LinksHeader); ; lines = nil {
		lines = append(lines, visitcsv.Links(h.linksJSON(c, q, page))...)
		more := page.Next != ""
		if err := admission.SendPage(c, lines, more); err != nil || !more {
			return err
		}

		links.After = page.Next
		ctx, cancel := context.WithTimeout(c.Request().Context(), maxStall)
		var err error
		page, err = h.Node.VisitedLinks(ctx, cluster.Local, links)
		cancel()
		if err = cmp.Or(err, c.Request().Context().Err()); err != nil {
			return err
		}
	}
}

func (h *Handler) readLinksQuery(ctx context.Context, c echo.Context) (q visitQuery, links fsm.VisitedQuery, err error) {
	if q, err = readVisitQuery(c, h.Node.Now(), client.ExcludeBots); err != nil {
		return q, links, err
	}
	links = fsm.VisitedQuery{Range: q.span(q.since(), q.before()), Domain: access.Domain(c), Tag: q.tag}
	q.readAt = h.readTime(ctx, c)
	if links.Title, links.Visited, err = linkjson.FilterParams(c.QueryParams()); err != nil {
		return q, links, err
	}
	if links.Limit, err = request.PageLimit(c.QueryParams()); err != nil {
		return q, links, err
	}
	links.After, err = request.DecodeCursor(c.QueryParam("cursor"), request.IsLinkID)
	return q, links, err
}

func (h *Handler) linksJSON(c echo.Context, q visitQuery, page fsm.VisitedLinks) client.VisitedLinks {
	answer := client.VisitedLinks{
		Links:       make([]client.VisitedLink, len(page.Links)),
		Since:       q.since(),
		Before:      q.before(),
		Zone:        q.now.Location().String(),
		WithoutBots: q.withoutBots,
		Unranked:    int(page.Unranked),
		NextCursor:  strictjson.Value(request.NewCursor(page.Next)),
		Counted:     counted(q.readAt, page.Unfolded),
	}

	for i, l := range page.Links {
		domain, key := fsm.SplitID(l.Key)
		answer.Links[i] = client.VisitedLink{
			Key:         key,
			Domain:      domain,
			ShortURL:    h.Site.ShortURL(c.Request(), l.Key),
			URL:         l.Link.Url,
			Title:       l.Link.Title,
			Tags:        l.Link.Tags,
			Visits:      q.counted(l.InRange),
			Bots:        int(l.InRange.Bots),
			Approximate: int(l.Approximate),
			AllTime:     q.counted(l.AllTime),
		}
		if l.First != 0 {
			answer.Links[i].FirstVisit = time.Unix(l.First, 0).In(q.now.Location())
			answer.Links[i].LastVisit = time.Unix(l.Last, 0).In(q.now.Location())
		}
	}

	return answer
}
