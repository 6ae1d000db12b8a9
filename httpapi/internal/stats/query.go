package stats

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// visitInterval is a length of periods. Periods are numbered from 1970 on.
type visitInterval struct {
	name        string
	seconds     int64
	usual, kept int64 // numbers of periods
}

var (
	hourly = visitInterval{client.ByHour, 60 * 60, 24, fsm.VisitHours}
	daily  = visitInterval{client.ByDay, 24 * 60 * 60, 30, fsm.VisitDays}
)

func (i visitInterval) period(t time.Time) int64     { return t.Unix() / i.seconds }
func (i visitInterval) start(period int64) time.Time { return time.Unix(period*i.seconds, 0).UTC() }

// visitQuery is a request for visits over time.
type visitQuery struct {
	level       cluster.Level
	interval    visitInterval
	first, last int64  // periods
	table       string // of a CSV file; "" for JSON
}

func readVisitQuery(r *http.Request, now time.Time) (q visitQuery, err error) {
	query := r.URL.Query()
	for _, choice := range [][3]string{{"interval", daily.name, hourly.name}, {"format", "json", "csv"}, {"table", "periods", "countries"}} {
		if text := query.Get(choice[0]); query.Has(choice[0]) && text != choice[1] && text != choice[2] {
			return q, problem.Invalidf("%s %.40q: want %s or %s", choice[0], text, choice[1], choice[2])
		}
	}
	if q.interval = daily; query.Get("interval") == hourly.name {
		q.interval = hourly
	}
	if query.Get("format") == "csv" {
		q.table = cmp.Or(query.Get("table"), "periods")
	} else if query.Has("table") {
		return q, problem.Invalidf("table needs format=csv; JSON has both tables")
	}
	if q.first, q.last, err = q.interval.readRange(query, now); err != nil {
		return q, err
	}
	q.level, err = request.ParseLevel(r)
	return q, err
}

// readRange returns the first and last of the kept periods that overlap with the range in the query.
func (i visitInterval) readRange(query url.Values, now time.Time) (first, last int64, err error) {
	since, badSince := readMoment(query, "since")
	before, badBefore := readMoment(query, "before")
	periods, badLast := i.readLast(query)
	if err := cmp.Or(badSince, badBefore, badLast); err != nil {
		return 0, 0, err
	}
	if last = i.period(now); query.Has("before") {
		last = min(last, i.period(before.Add(-1)))
	}
	if first = last - periods + 1; query.Has("since") {
		first = i.period(since)
	}
	oldest := i.period(now) - i.kept + 1
	switch first = max(first, oldest); {
	case query.Has("since") && query.Has("before") && !since.Before(before):
		err = problem.Invalidf("the range is empty: want since to be earlier than before")
	case first > last:
		err = problem.Invalidf("visits by %s are kept for %d %[1]ss: choose a range between %[3]s and now", i.name, i.kept, i.start(oldest).Format(time.RFC3339))
	}
	return first, last, err
}

func (i visitInterval) readLast(query url.Values) (int64, error) {
	switch periods, err := strconv.ParseInt(query.Get("last"), 10, 64); {
	case !query.Has("last"):
		return i.usual, nil
	case query.Has("since"):
		return 0, problem.Invalidf("want either last or since")
	case err != nil || periods < 1 || periods > i.kept:
		return 0, problem.Invalidf("last %.40q: want 1 to %d %ss", query.Get("last"), i.kept, i.name)
	default:
		return periods, nil
	}
}

func readMoment(query url.Values, name string) (time.Time, error) {
	at, err := timetext.ParseTime(query.Get(name))
	if err != nil && query.Has(name) {
		return at, problem.Invalidf("%s %.40q: %v", name, query.Get(name), err)
	}
	return at, nil
}

// report returns the part of v that the query selects.
func (q visitQuery) report(v *pb.Visits) client.VisitReport {
	r := client.VisitReport{Interval: q.interval.name, Periods: make([]client.PeriodVisits, q.last-q.first+1),
		AllTime: client.VisitTotals{Visits: int(v.GetVisits()), Bots: int(v.GetBots()), Countries: countriesJSON(v)}}
	for i := range r.Periods {
		r.Periods[i].Start = q.interval.start(q.first + int64(i))
	}
	periods, counts := v.GetDays(), v.GetCounts()
	if q.interval == hourly {
		periods, counts = v.GetHours(), v.GetHourCounts()
	}
	for i := range min(len(periods), len(counts)) {
		if period := int64(periods[i]); period >= q.first && period <= q.last {
			r.Periods[period-q.first].Visits = int(counts[i])
			r.Visits += int(counts[i])
		}
	}
	return r
}

// countriesJSON returns the visits of people by country. It is empty unless some country is known.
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
