// Package visitreports serves the reports of visits, by link, tag, period and country, and
// deletes visits. Package visits does the counting.
package visitreports

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Journal
	Age() (age time.Duration, leading bool)
	Reach(ctx context.Context, l cluster.Level, domain, tag string) (fsm.Reach, error)
	ReportVisits(ctx context.Context, l cluster.Level, q fsm.VisitQuery) (fsm.VisitReport, error)
	VisitedLinks(ctx context.Context, l cluster.Level, q fsm.VisitedQuery) (fsm.VisitedLinks, error)
	DeleteVisits(ctx context.Context, d *pb.DeleteVisits, idem *pb.IdempotencyKey) (uint64, cluster.Outcome)
	Visits(ctx context.Context, l cluster.Level, key string) (at string, v *pb.Visits, err error)
}

// Handler serves the routes for visits. All fields must be set. It is safe for concurrent use.
type Handler struct {
	Node Node
	Site *site.Site
}

// statsJSON are the visits of a link.
type statsJSON struct {
	Key       string               `json:"key"`
	Domain    string               `json:"domain,omitempty"`
	Visits    uint64               `json:"visits"`
	Bots      uint64               `json:"bots"`
	LastVisit string               `json:"last_visit,omitempty"`
	Days      []client.DayVisits   `json:"days"`
	Referrers []client.NamedVisits `json:"referrers"`
	Browsers  []client.NamedVisits `json:"browsers"`
	Systems   []client.NamedVisits `json:"systems"`
	Countries []client.NamedVisits `json:"countries,omitempty"`
	client.Counted
}

// LinkSummary is GET /v1/links/{key}/stats.
func (h *Handler) LinkSummary(ctx context.Context, c echo.Context) error {
	key, err := access.PathLinkID(c)
	if err != nil {
		return err
	}

	readAt := h.readTime(ctx, c)
	key, v, err := h.Node.Visits(ctx, request.Level(c), key)
	if err != nil {
		return err
	}

	stats := statsJSON{
		Visits:    v.GetVisits(),
		Bots:      v.GetBots(),
		Days:      make([]client.DayVisits, len(v.GetDays())),
		Referrers: namesJSON(v.GetReferrers()),
		Browsers:  namesJSON(v.GetBrowsers()),
		Systems:   namesJSON(v.GetSystems()),
		Countries: countriesJSON(v),
		Counted:   counted(readAt, 0),
	}

	stats.Domain, stats.Key = fsm.SplitID(key)
	stats.LastVisit = strictjson.OptionalTime(v.GetLast())
	for i, day := range v.GetDays() {
		stats.Days[i] = client.DayVisits{Date: time.Unix(int64(day)*24*60*60, 0).UTC().Format(time.DateOnly), Visits: int(v.Counts[i])}
	}
	return respond.JSON(c, http.StatusOK, stats)
}

func namesJSON(counts map[string]uint64) []client.NamedVisits {
	return respond.List(fsm.MostFirst(counts), func(n fsm.NamedCount) client.NamedVisits {
		return client.NamedVisits{Name: cmp.Or(n.Name, client.OtherNames), Visits: int(n.Count)}
	})
}

// DeleteLinkVisits is DELETE /v1/links/{key}/visits, and the same in Shlink's API.
func (h *Handler) DeleteLinkVisits(ctx context.Context, c echo.Context) error {
	key, err := access.PathLinkID(c)
	if err != nil {
		return err
	}
	return h.deleteVisits(ctx, c, &pb.DeleteVisits{Key: key, As: access.Actor(c)})
}

// DeleteUnknownVisits is DELETE /v1/visits/unknown and /rest/v3/visits/orphan.
func (h *Handler) DeleteUnknownVisits(ctx context.Context, c echo.Context) error {
	return h.deleteVisits(ctx, c, &pb.DeleteVisits{Key: access.Domain(c), Missed: true})
}

func (h *Handler) deleteVisits(ctx context.Context, c echo.Context, op *pb.DeleteVisits) error {
	idem, err := access.Idempotency(c, nil)
	if err != nil {
		return err
	}
	count, outcome := h.Node.DeleteVisits(ctx, op, idem)
	if err := respond.MarkOutcome(c, outcome); err != nil {
		return err
	}
	if paths.IsShlink(c.Path()) {
		return respond.Member(c, "deletedVisits", count)
	}
	return respond.Member(c, "deleted", count)
}
