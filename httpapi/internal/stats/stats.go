// Package stats serves the reports of visits, by link, tag, period and country, and deletes visits. It has no state;
// package visits does the counting.
package stats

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
	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/strictjson"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Now() time.Time // the time by which links expire; this machine's clock may be wrong
	SumVisits(ctx context.Context, l cluster.Level, domain, tag string) (*pb.Visits, error)
	UnknownVisits(ctx context.Context, l cluster.Level, domain string) (*pb.Visits, error)
	DeleteVisits(ctx context.Context, d *pb.DeleteVisits, idem *cluster.Idempotency) (uint64, cluster.Outcome)
	CountsHours() error // nil once the cluster keeps sums of visits
	Visits(ctx context.Context, l cluster.Level, key string) (at string, v *pb.Visits, err error)
}

// Handler serves the routes for visits. All fields must be set. It is safe for concurrent use.
type Handler struct {
	Node Node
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
}

// LinkSummary is GET /v1/links/{key}/stats.
func (h *Handler) LinkSummary(ctx context.Context, c echo.Context) error {
	key, err := access.PathLinkID(c)
	if err != nil {
		return err
	}
	key, v, err := h.Node.Visits(ctx, request.Level(c), key)
	if err != nil {
		return err
	}
	stats := statsJSON{
		Visits: v.GetVisits(), Bots: v.GetBots(), Days: make([]client.DayVisits, len(v.GetDays())),
		Referrers: namesJSON(v.GetReferrers()), Browsers: namesJSON(v.GetBrowsers()), Systems: namesJSON(v.GetSystems()),
		Countries: countriesJSON(v),
	}
	stats.Domain, stats.Key = fsm.SplitID(key)
	stats.LastVisit = strictjson.OptionalTime(v.GetLast())
	for i, day := range v.GetDays() {
		stats.Days[i] = client.DayVisits{Date: time.Unix(int64(day)*24*60*60, 0).UTC().Format(time.DateOnly), Visits: int(v.Counts[i])}
	}
	return respond.JSON(c, http.StatusOK, stats)
}

func namesJSON(counts map[string]uint64) []client.NamedVisits {
	list := []client.NamedVisits{}
	for _, n := range fsm.MostFirst(counts) {
		if n.Name == "" {
			n.Name = "other"
		}
		list = append(list, client.NamedVisits{Name: n.Name, Visits: int(n.Count)})
	}
	return list
}

// AllVisits is GET /v1/visits.
func (h *Handler) AllVisits(ctx context.Context, c echo.Context) error {
	tags := c.QueryParams()["tag"]
	if len(tags) > 1 {
		return problem.Invalidf("parameter tag is given twice: visits are added up for one tag at a time")
	}
	tags, err := linkjson.FilterTags(tags)
	if err != nil {
		return err
	}
	return h.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		return h.Node.SumVisits(ctx, q.level, access.Domain(c), cmp.Or(tags...))
	})
}

// UnknownVisits is GET /v1/visits/unknown.
func (h *Handler) UnknownVisits(ctx context.Context, c echo.Context) error {
	return h.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		v, err := h.Node.UnknownVisits(ctx, q.level, access.Domain(c))
		return v, cmp.Or(err, h.Node.CountsHours())
	})
}

// LinkVisits is GET /v1/links/{key}/visits.
func (h *Handler) LinkVisits(ctx context.Context, c echo.Context) error {
	key, err := access.PathLinkID(c)
	if err != nil {
		return err
	}
	return h.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		_, v, err := h.Node.Visits(ctx, q.level, key)
		if err == nil && q.interval == hourly {
			err = h.Node.CountsHours()
		}
		return v, err
	})
}

// reportVisits responds with the visits that read returns.
func (h *Handler) reportVisits(c echo.Context, read func(visitQuery) (*pb.Visits, error)) error {
	q, err := readVisitQuery(c.Request(), h.Node.Now())
	if err != nil {
		return err
	}
	v, err := read(q)
	if err != nil {
		return err
	}
	report := q.report(v)
	if q.table == "" {
		return respond.JSON(c, http.StatusOK, report)
	}
	name, table := q.interval.name, report.PeriodsCSV
	if q.table == "countries" {
		name, table = "country", report.CountriesCSV
	}
	c.Response().Header().Set(echo.HeaderContentDisposition, `attachment; filename="visits-by-`+name+`.csv"`)
	return c.Blob(http.StatusOK, "text/csv; charset=utf-8", table())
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
	if respond.MarkMutation(c.Response().Header(), outcome.Index, outcome.Replayed); outcome.Err != nil {
		return outcome.Err
	}
	if paths.IsShlink(c.Path()) {
		return respond.JSON(c, http.StatusOK, map[string]uint64{"deletedVisits": count})
	}
	return respond.JSON(c, http.StatusOK, map[string]uint64{"deleted": count})
}
