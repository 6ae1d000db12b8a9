package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// visitsOfLinks is GET /v1/visits.
func (s *Server) visitsOfLinks(ctx context.Context, c echo.Context) error {
	tags := c.QueryParams()["tag"]
	if len(tags) > 1 {
		return invalidf("parameter tag is given twice: visits are added up for one tag at a time")
	}
	if _, err := cleanTags(tags); err != nil {
		return err
	}
	return s.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		return s.service.SumVisits(ctx, q.level, domainOf(c), c.QueryParam("tag"))
	})
}

// unknownVisits is GET /v1/visits/unknown.
func (s *Server) unknownVisits(ctx context.Context, c echo.Context) error {
	return s.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		v, err := s.service.UnknownVisits(ctx, q.level, domainOf(c))
		return v, cmp.Or(err, s.service.CountsHours())
	})
}

// linkVisits is GET /v1/links/{key}/visits.
func (s *Server) linkVisits(ctx context.Context, c echo.Context) error {
	key, err := linkKey(c)
	if err != nil {
		return err
	}
	return s.reportVisits(c, func(q visitQuery) (*pb.Visits, error) {
		_, v, err := s.service.Visits(ctx, q.level, key)
		if err == nil && q.interval == hourly {
			err = s.service.CountsHours()
		}
		return v, err
	})
}

// reportVisits responds with the visits that read returns.
func (s *Server) reportVisits(c echo.Context, read func(visitQuery) (*pb.Visits, error)) error {
	q, err := readVisitQuery(c.Request(), s.service.Now())
	if err != nil {
		return err
	}
	v, err := read(q)
	if err != nil {
		return err
	}
	report := q.report(v)
	if q.table == "" {
		return respondJSON(c, http.StatusOK, report)
	}
	name, table := q.interval.name, report.PeriodsCSV
	if q.table == "countries" {
		name, table = "country", report.CountriesCSV
	}
	c.Response().Header().Set(echo.HeaderContentDisposition, `attachment; filename="visits-by-`+name+`.csv"`)
	return c.Blob(http.StatusOK, "text/csv; charset=utf-8", table())
}

// deleteLinkVisits is DELETE /v1/links/{key}/visits, and the same in Shlink's API.
func (s *Server) deleteLinkVisits(ctx context.Context, c echo.Context) error {
	key, err := linkKey(c)
	if err != nil {
		return err
	}
	return s.deleteVisits(ctx, c, &pb.DeleteVisits{Key: key, As: actor(c)})
}

// deleteUnknownVisits is DELETE /v1/visits/unknown and /rest/v3/visits/orphan.
func (s *Server) deleteUnknownVisits(ctx context.Context, c echo.Context) error {
	return s.deleteVisits(ctx, c, &pb.DeleteVisits{Key: domainOf(c), Missed: true})
}

func (s *Server) deleteVisits(ctx context.Context, c echo.Context, op *pb.DeleteVisits) error {
	idem, err := idempotency(c, nil)
	if err != nil {
		return err
	}
	count, outcome := s.service.DeleteVisits(ctx, op, idem)
	if markMutation(c.Response().Header(), outcome.Index, outcome.Replayed); outcome.Err != nil {
		return outcome.Err
	}
	if isShlink(c.Path()) {
		return respondJSON(c, http.StatusOK, map[string]uint64{"deletedVisits": count})
	}
	return respondJSON(c, http.StatusOK, map[string]uint64{"deleted": count})
}

// sumOrWalk reads sums of visits for Shlink's routes. While the cluster has none, it walks over the links instead.
func (s *Server) sumOrWalk(sum, walk func() error) error {
	if s.service.CountsHours() != nil {
		return walk()
	}
	err := sum()
	if err == nil {
		return nil
	}
	if walked := walk(); walked == nil || !errors.As(err, new(*fsm.IndexError)) {
		return walked
	}
	return err // tells the client to try again
}
