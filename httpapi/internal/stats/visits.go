package stats

import (
	"cmp"
	"context"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/respond"
)

// AllVisits is GET /v1/visits.
func (h *Handler) AllVisits(ctx context.Context, c echo.Context) error {
	tags := c.QueryParams()["tag"]
	if len(tags) > 1 {
		return problem.Invalidf("parameter tag is given twice: visits are added up for one tag at a time")
	}
	if _, err := linkjson.CleanTags(tags); err != nil {
		return err
	}
	return h.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		return h.node.SumVisits(ctx, q.level, access.Domain(c), c.QueryParam("tag"))
	})
}

// UnknownVisits is GET /v1/visits/unknown.
func (h *Handler) UnknownVisits(ctx context.Context, c echo.Context) error {
	return h.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		v, err := h.node.UnknownVisits(ctx, q.level, access.Domain(c))
		return v, cmp.Or(err, h.node.CountsHours())
	})
}

// LinkVisits is GET /v1/links/{key}/visits.
func (h *Handler) LinkVisits(ctx context.Context, c echo.Context) error {
	key, err := access.PathLinkID(c)
	if err != nil {
		return err
	}
	return h.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		_, v, err := h.node.Visits(ctx, q.level, key)
		if err == nil && q.interval == hourly {
			err = h.node.CountsHours()
		}
		return v, err
	})
}

// reportVisits responds with the visits that read returns.
func (h *Handler) reportVisits(c echo.Context, read func(visitQuery) (*pb.Visits, error)) error {
	q, err := readVisitQuery(c.Request(), h.node.Now())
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
	count, outcome := h.node.DeleteVisits(ctx, op, idem)
	if respond.MarkMutation(c.Response().Header(), outcome.Index, outcome.Replayed); outcome.Err != nil {
		return outcome.Err
	}
	if paths.IsShlink(c.Path()) {
		return respond.JSON(c, http.StatusOK, map[string]uint64{"deletedVisits": count})
	}
	return respond.JSON(c, http.StatusOK, map[string]uint64{"deleted": count})
}
