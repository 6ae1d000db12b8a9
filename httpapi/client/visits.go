package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The intervals of a VisitQuery. Days are in UTC.
const (
	ByDay  = "day"  // kept for 400 days
	ByHour = "hour" // kept for 192 hours
)

// UnknownCountry is the name under which visitors without a known country are counted.
const UnknownCountry = "unknown"

// VisitQuery selects the kept periods that overlap with a range of time.
type VisitQuery struct {
	Interval string    // default: ByDay
	Since    time.Time // cannot be combined with Last
	Before   time.Time // default: now
	Last     int       // the number of periods; default: 30 days or 24 hours
}

// VisitReport are visits over time. Those of the last second may be missing.
type VisitReport struct {
	Interval string         `json:"interval"`
	Visits   int            `json:"visits"`  // the sum of Periods
	Periods  []PeriodVisits `json:"periods"` // oldest first, without gaps
	AllTime  VisitTotals    `json:"all_time"`
}

// PeriodVisits is the number of visits in an hour or a day, including those of bots.
type PeriodVisits struct {
	Start  time.Time `json:"start"`
	Visits int       `json:"visits"`
}

// VisitTotals are the counts that do not depend on the range of a query.
type VisitTotals struct {
	Visits int `json:"visits"` // including bots
	Bots   int `json:"bots"`
	// Countries has codes of ISO 3166-1 and UnknownCountry, most frequent first, without bots. It is empty if no
	// country is known.
	Countries []NamedVisits `json:"countries"`
}

// PeriodsCSV returns a file with the columns day or hour, and visits.
func (r VisitReport) PeriodsCSV() []byte {
	file, layout := []byte(r.Interval+",visits\n"), time.RFC3339
	if r.Interval == ByDay {
		layout = time.DateOnly
	}
	for _, p := range r.Periods {
		file = fmt.Appendf(file, "%s,%d\n", p.Start.UTC().Format(layout), p.Visits)
	}
	return file
}

// CountriesCSV returns a file with the columns country and visits.
func (r VisitReport) CountriesCSV() []byte {
	file := []byte("country,visits\n")
	for _, c := range r.AllTime.Countries {
		file = fmt.Appendf(file, "%s,%d\n", c.Name, c.Visits)
	}
	return file
}

const unknownVisitsPath = "/v1/visits/unknown"

// Visits returns the visits of the links that have a tag now, or of all links for "", in the client's domain. After
// a restore or an upgrade, a large cluster may fail with CodeIndexBuilding.
func (c *Client) Visits(ctx context.Context, tag string, q VisitQuery, opts ...Option) (r VisitReport, err error) {
	query := q.values()
	if tag != "" {
		query.Set("tag", tag)
	}
	err = c.read(ctx, "/v1/visits", query, opts, &r)
	return r, err
}

// LinkVisits returns the visits of one link.
func (c *Client) LinkVisits(ctx context.Context, key string, q VisitQuery, opts ...Option) (r VisitReport, err error) {
	err = c.read(ctx, linkPath(key)+"/visits", q.values(), opts, &r)
	return r, err
}

// UnknownVisits returns the visits to keys without a link in the client's domain.
func (c *Client) UnknownVisits(ctx context.Context, q VisitQuery, opts ...Option) (r VisitReport, err error) {
	err = c.read(ctx, unknownVisitsPath, q.values(), opts, &r)
	return r, err
}

// DeleteLinkVisits deletes the counted visits of a link and returns their number. They still count towards its
// MaxVisits.
func (c *Client) DeleteLinkVisits(ctx context.Context, key string, opts ...Option) (int, error) {
	return c.deleteVisits(ctx, linkPath(key)+"/visits", opts)
}

// DeleteUnknownVisits deletes the visits of UnknownVisits and returns their number.
func (c *Client) DeleteUnknownVisits(ctx context.Context, opts ...Option) (int, error) {
	return c.deleteVisits(ctx, unknownVisitsPath, opts)
}

func (c *Client) deleteVisits(ctx context.Context, path string, opts []Option) (int, error) {
	var result struct {
		Deleted int `json:"deleted"`
	}
	got, err := c.do(ctx, &call{method: http.MethodDelete, path: path, idempotencyKey: keyOr(apply(opts).idempotencyKey)})
	if err == nil {
		err = got.decode(&result)
	}
	return result.Deleted, err
}

func (q VisitQuery) values() url.Values {
	query := url.Values{}
	if q.Interval != "" {
		query.Set("interval", q.Interval)
	}
	if q.Last != 0 {
		query.Set("last", strconv.Itoa(q.Last))
	}
	for name, at := range map[string]time.Time{"since": q.Since, "before": q.Before} {
		if !at.IsZero() {
			query.Set(name, at.UTC().Format(time.RFC3339Nano))
		}
	}
	return query
}
