package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The intervals of a VisitQuery.
const (
	ByDay  = "day"  // kept for 400 days
	ByHour = "hour" // kept for 192 hours
)

// The values of VisitQuery.Bots.
const (
	IncludeBots = "include"
	ExcludeBots = "exclude"
)

// Special names in lists of NamedVisits.
const (
	UnknownCountry = "unknown" // also an unknown browser or system
	DirectVisits   = "direct"  // without a referrer
	OtherNames     = "other"   // all names that were too rare for the list
)

// VisitQuery selects a range of time, to a quarter of an hour, and divides it into periods.
type VisitQuery struct {
	Interval string    // default: ByDay
	Since    time.Time // cannot be combined with Last
	Before   time.Time // default: now
	Last     int       // the number of periods; default: 30 days or 24 hours
	Zone     string    // of the periods: an IANA name such as Asia/Tokyo, or an offset such as +09:00; default: UTC
	Bots     string    // default: IncludeBots for a VisitReport, and ExcludeBots for VisitedLinks

	// As in LinkQuery. Only [Client.VisitedLinkPages] uses them.
	Title   *string
	Visited *bool
}

// VisitReport are visits over time.
type VisitReport struct {
	Interval string         `json:"interval"`
	Visits   int            `json:"visits"`  // the sum of Periods
	Periods  []PeriodVisits `json:"periods"` // oldest first, without gaps
	AllTime  VisitTotals    `json:"all_time"`

	// Since and Before are the range that Visits belongs to.
	Since       time.Time `json:"since,omitzero"`
	Before      time.Time `json:"before,omitzero"`
	Zone        string    `json:"tz,omitzero"`
	Bots        int       `json:"bots"` // in the range; Visits includes them unless WithoutBots
	WithoutBots bool      `json:"without_bots,omitempty"`
	// Approximate counts the visits that this report may have misplaced. Older releases recorded only the day or hour
	// of a visit, in UTC. Such a visit may appear in the wrong period, or may really lie outside the range from Since
	// to Before. It may also come from a bot although WithoutBots is true.
	//
	// Only visits from before the cluster's upgrade to command set 11 are affected. (A command set is a version of the
	// raft log's format.)
	Approximate int          `json:"approximate,omitempty"`
	Details     VisitDetails `json:"details,omitzero"`
	Counted
}

// VisitDetails describe the visits without bots on the days in UTC that overlap with a range.
// Each list has the most frequent name first, and is empty or adds up to Visits.
type VisitDetails struct {
	Since     time.Time     `json:"since"`
	Before    time.Time     `json:"before"`
	Visits    int           `json:"visits"`
	Countries []NamedVisits `json:"countries"` // empty if none is known
	Referrers []NamedVisits `json:"referrers"`
	Browsers  []NamedVisits `json:"browsers"`
	Systems   []NamedVisits `json:"systems"`
	// Undescribed counts further visits on these days. They are from before command set 11, and
	// include bots.
	Undescribed int `json:"undescribed,omitempty"`
	// Inexact has "referrer", "browser" or "system" if not all names of that kind had room.
	// Their counts can then be too low, together by at most that of OtherNames.
	Inexact []string `json:"inexact,omitempty"`
}

// PeriodVisits is the number of visits in an hour or a day, or in its part within the range.
type PeriodVisits struct {
	Start  time.Time `json:"start"`
	Visits int       `json:"visits"`
}

// VisitTotals are the counts that do not depend on the range of a query.
type VisitTotals struct {
	Visits int `json:"visits"` // including bots
	Bots   int `json:"bots"`
	// Countries has codes of ISO 3166-1 and UnknownCountry, most frequent first, without bots.
	// It is empty if no country is known.
	Countries []NamedVisits `json:"countries"`
}

// PeriodsCSV returns a file with the columns day or hour, and visits.
func (r VisitReport) PeriodsCSV() []byte {
	file, layout := []byte(r.Interval+",visits\n"), time.RFC3339
	if r.Interval == ByDay {
		layout = time.DateOnly
	}
	for _, p := range r.Periods {
		if r.Zone == "" {
			p.Start = p.Start.UTC()
		}
		file = fmt.Appendf(file, "%s,%d\n", p.Start.Format(layout), p.Visits)
	}
	return file
}

// CountriesCSV returns a file with the columns country and visits, for all time.
func (r VisitReport) CountriesCSV() []byte {
	file := []byte("country,visits\n")
	for _, c := range r.AllTime.Countries {
		file = fmt.Appendf(file, "%s,%d\n", c.Name, c.Visits)
	}
	return file
}

const unknownVisitsPath = "/v1/visits/unknown"

// Visits returns a report of the visits to the links in the client's domain (see [Client.InDomain]). If tag is not "",
// the report covers only the links that currently have that tag.
//
// The report needs an index, which the cluster may first have to build after a restore or an upgrade. If there are many
// links, that takes a while, and the call may meanwhile fail with CodeIndexBuilding.
func (c *Client) Visits(ctx context.Context, tag string, q VisitQuery, opts ...Option) (VisitReport, error) {
	return read[VisitReport](ctx, c, "/v1/visits", q.valuesFor(tag), opts)
}

// LinkVisits returns the visits of one link.
func (c *Client) LinkVisits(ctx context.Context, key string, q VisitQuery, opts ...Option) (VisitReport, error) {
	return read[VisitReport](ctx, c, linkPath(key)+"/visits", q.values(), opts)
}

// UnknownVisits returns the visits to keys without a link in the client's domain.
func (c *Client) UnknownVisits(ctx context.Context, q VisitQuery, opts ...Option) (VisitReport, error) {
	return read[VisitReport](ctx, c, unknownVisitsPath, q.values(), opts)
}

// DeleteLinkVisits deletes the counted visits of a link and returns their number. They still
// count towards its MaxVisits.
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
	_, err := c.mutate(ctx, http.MethodDelete, path, nil, opts, &result)
	return result.Deleted, err
}

func (q VisitQuery) values() url.Values {
	query := url.Values{}
	setNonEmpty(query, "interval", q.Interval)
	setNonEmpty(query, "tz", q.Zone)
	setNonEmpty(query, "bots", q.Bots)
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
