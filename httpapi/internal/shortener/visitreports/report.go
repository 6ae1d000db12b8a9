package visitreports

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/visitcsv"
)

// AllVisits is GET /v1/visits.
func (h *Handler) AllVisits(ctx context.Context, c echo.Context) error {
	return h.report(ctx, c, fsm.VisitQuery{Domain: access.Domain(c)})
}

// UnknownVisits is GET /v1/visits/unknown.
func (h *Handler) UnknownVisits(ctx context.Context, c echo.Context) error {
	return h.report(ctx, c, fsm.VisitQuery{Domain: access.Domain(c), Unknown: true})
}

// LinkVisits is GET /v1/links/{key}/visits.
func (h *Handler) LinkVisits(ctx context.Context, c echo.Context) error {
	key, err := access.PathLinkID(c)
	if err != nil {
		return err
	}
	return h.report(ctx, c, fsm.VisitQuery{Link: key})
}

// report responds with the selected visits in the range of the request.
func (h *Handler) report(ctx context.Context, c echo.Context, of fsm.VisitQuery) error {
	q, err := readVisitQuery(c, h.Node.Now(), client.IncludeBots)
	if err != nil {
		return err
	}

	of.VisitRange, of.Tag = q.span(q.edges...), q.tag
	readAt := h.readTime(ctx, c)
	counts, err := h.Node.ReportVisits(ctx, request.Level(c), of)
	if err != nil {
		return err
	}

	if of.Unknown { // nodes only count their countries
		counts.Details.Referrers = nil
		counts.Details.Browsers = nil
		counts.Details.Systems = nil
	}

	report := q.reportJSON(counts)
	report.Counted = counted(readAt, counts.Unfolded)
	if q.table != "" {
		markCounted(c, report.Counted)
	}

	switch q.table {
	case "periods":
		return sendCSV(c, "visits-by-"+q.interval.name, report.PeriodsCSV())
	case "countries":
		return sendCSV(c, "visits-by-country", report.CountriesCSV())
	case "details":
		return sendCSV(c, "visit-details", visitcsv.Details(report.Details, visitcsv.Kinds...))
	default:
		return respond.JSON(c, http.StatusOK, report)
	}
}

func sendCSV(c echo.Context, name string, file []byte) error {
	respond.Attach(c, respond.TypeCSV, name+".csv")
	return respond.Bytes(c, http.StatusOK, respond.TypeCSV, file)
}

func (q visitQuery) reportJSON(counts fsm.VisitReport) client.VisitReport {
	all, d := counts.AllTime, counts.Details
	r := client.VisitReport{
		Interval:    q.interval.name,
		AllTime:     client.VisitTotals{Visits: int(all.Visits), Bots: int(all.Bots), Countries: countriesJSON(all)},
		Since:       q.since(),
		Before:      q.before(),
		Zone:        q.now.Location().String(),
		WithoutBots: q.withoutBots,
		Approximate: int(counts.Approximate),
		Details: client.VisitDetails{
			Since:       time.Unix(d.Since, 0).UTC(),
			Before:      time.Unix(d.Before, 0).UTC(),
			Visits:      int(d.People),
			Undescribed: int(d.Undescribed),
			Inexact:     inexactKinds(d),
			Countries:   []client.NamedVisits{},
			Referrers:   detailsJSON(d.Referrers, client.DirectVisits, d.People),
			Browsers:    detailsJSON(d.Browsers, client.UnknownCountry, d.People),
			Systems:     detailsJSON(d.Systems, client.UnknownCountry, d.People),
		},
	}
	if d.Countries[""] < d.People {
		r.Details.Countries = detailsJSON(d.Countries, client.UnknownCountry, d.People)
	}

	for i, count := range counts.Periods {
		r.Periods = append(r.Periods, client.PeriodVisits{Start: q.edges[i], Visits: q.counted(count)})
		r.Visits, r.Bots = r.Visits+q.counted(count), r.Bots+int(count.Bots)
	}
	return r
}

// inexactKinds returns the kinds of details in which some visits are counted without their name.
func inexactKinds(d fsm.VisitDetails) (kinds []string) {
	for i, counts := range []map[string]uint64{d.Countries, d.Referrers, d.Browsers, d.Systems} {
		var named uint64
		for _, count := range counts {
			named += count
		}
		if counts != nil && named < d.People {
			kinds = append(kinds, visitcsv.Kinds[i])
		}
	}
	return kinds
}

// maxDetails limits the names of one kind in a response. All countries fit.
const maxDetails = 256

// detailsJSON converts visit counts by name, such as by browser, into a list of the most frequent names. Visits that
// have no name are listed under the label in the parameter "empty". If counts is nil, the list has no entries.
//
// The list adds up to the total number of visits without bots (the parameter "people"). For that purpose, an extra
// entry named client.OtherNames gets all visits that the other entries leave out.
func detailsJSON(counts map[string]uint64, empty string, people uint64) []client.NamedVisits {
	listed := map[string]uint64{}
	for i, n := range fsm.MostFirst(counts) {
		if i < maxDetails || n.Name == "" {
			listed[cmp.Or(n.Name, empty)] += n.Count
			people -= min(people, n.Count)
		}
	}
	if counts != nil && people > 0 {
		listed[client.OtherNames] += people
	}
	return namesJSON(listed)
}

// countriesJSON returns the visits without bots, by country. It is empty unless some country is known.
func countriesJSON(v *pb.Visits) []client.NamedVisits {
	counts, unknown := map[string]uint64{}, int(v.GetVisits()-v.GetBots())
	for i := range min(len(v.GetCountries()), len(v.GetCountryCounts())) {
		counts[fsm.Country(v.Countries[i]).String()] = v.CountryCounts[i]
		unknown -= int(v.CountryCounts[i])
	}
	if len(counts) > 0 && unknown > 0 {
		counts[client.UnknownCountry] = uint64(unknown)
	}
	return namesJSON(counts)
}
