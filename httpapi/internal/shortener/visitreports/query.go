package visitreports

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/internal/timezone"
)

// visitInterval is a kind of periods.
type visitInterval struct {
	name        string
	usual, kept int // numbers of periods
	// start returns the start of the period that contains a time, in the zone of that time.
	start func(time.Time) time.Time
}

var (
	hourly = &visitInterval{client.ByHour, 24, fsm.VisitHours, startOfHour}
	daily  = &visitInterval{client.ByDay, 30, fsm.VisitDays, func(t time.Time) time.Time {
		return timezone.StartOfDay(t.Year(), t.Month(), t.Day(), t.Location())
	}}
)

// startOfHour goes back by quarters, because some zones change by half an hour.
func startOfHour(t time.Time) time.Time {
	for t = t.Truncate(fsm.VisitQuarter); time.Duration(t.Minute())*time.Minute >= fsm.VisitQuarter; {
		t = t.Add(-fsm.VisitQuarter)
	}
	return t
}

// keptEdges returns the start of each kept period, and the end of the current one.
func (i *visitInterval) keptEdges(now time.Time) []time.Time {
	edges := make([]time.Time, i.kept+1)
	for n, at := i.kept-1, now; n >= 0; n-- {
		edges[n] = i.start(at)
		at = edges[n].Add(-time.Second)
	}
	end := now.Truncate(fsm.VisitQuarter)
	for !i.start(end).After(now) {
		end = end.Add(fsm.VisitQuarter)
	}
	edges[i.kept] = end
	return edges
}

// visitQuery is a request for the visits in a range.
type visitQuery struct {
	tag         string
	interval    *visitInterval
	now         time.Time   // in the zone of the request
	edges       []time.Time // the start of each period, and the end of the last
	withoutBots bool
	table       string // of a CSV file; "" for JSON

	readAt time.Time // of a list of links; see readTime
}

var choices = [][]string{{"interval", client.ByDay, client.ByHour}, {"format", "json", "csv"},
	{"table", "periods", "countries", "details"}, {"bots", client.IncludeBots, client.ExcludeBots}}

// readVisitQuery reads the parameters of all reports. bots is the default of that parameter.
func readVisitQuery(c echo.Context, now time.Time, bots string) (q visitQuery, err error) {
	query := c.QueryParams()
	for _, choice := range choices {
		if text := query.Get(choice[0]); query.Has(choice[0]) && !slices.Contains(choice[1:], text) {
			return q, problem.Field(choice[0]).Value("%.40q", text).Invalidf("want %s", strings.Join(choice[1:], " or "))
		}
	}

	q.interval = daily
	if query.Get("interval") == hourly.name {
		q.interval = hourly
	}

	if query.Get("format") == "csv" {
		q.table = cmp.Or(query.Get("table"), "periods")
	} else if query.Has("table") {
		return q, problem.Invalidf("table needs format=csv; JSON has all tables")
	}

	zone := time.UTC
	if query.Has("tz") {
		if zone, err = timezone.Load(query.Get("tz")); err != nil {
			return q, problem.Field("tz").Value("%.40q", query.Get("tz")).Invalidf("%v; write + as %%2B", err)
		}
	}

	q.now, q.withoutBots = now.In(zone), cmp.Or(query.Get("bots"), bots) == client.ExcludeBots
	if q.edges, err = q.interval.readRange(query, q.now); err != nil {
		return q, err
	}

	q.tag, err = readTag(query)
	return q, err
}

func readTag(query url.Values) (string, error) {
	if len(query["tag"]) > 1 {
		return "", problem.Invalidf("parameter tag is given twice: visits are added up for one tag at a time")
	}
	tags, err := linkjson.FilterTags(query["tag"])
	return cmp.Or(tags...), err
}

// readRange returns the edges of the kept periods that overlap with the range in the query. It
// cuts the first and the last period to the quarters of an hour that do.
func (i *visitInterval) readRange(query url.Values, now time.Time) ([]time.Time, error) {
	kept := i.keptEdges(now)
	since, badSince := readMoment(query, "since", kept[0])
	before, badBefore := readMoment(query, "before", kept[i.kept])
	periods, badLast := i.readLast(query)
	switch err := cmp.Or(badSince, badBefore, badLast); {
	case err != nil:
		return nil, err
	case query.Has("since") && query.Has("before") && !since.Before(before):
		return nil, problem.Invalidf("the range is empty: want since to be earlier than before")
	case !since.Before(kept[i.kept]) || !before.After(kept[0]):
		return nil, problem.Invalidf("visits by %s are kept for %d %[1]ss: choose a range between %[3]s and now", i.name, i.kept, kept[0].Format(time.RFC3339))
	}

	since, before = since.Truncate(fsm.VisitQuarter), before.Add(fsm.VisitQuarter-1).Truncate(fsm.VisitQuarter)
	edges := slices.DeleteFunc(slices.Clone(kept), func(edge time.Time) bool {
		return edge.Before(since) || edge.After(before)
	})
	edges = slices.DeleteFunc(slices.Concat([]time.Time{since}, edges, []time.Time{before}), func(edge time.Time) bool {
		return edge.Before(kept[0]) || edge.After(kept[i.kept])
	})
	edges = slices.CompactFunc(edges, time.Time.Equal)
	return edges[max(0, len(edges)-1-periods):], nil
}

// readLast returns the most periods that the range may have.
func (i *visitInterval) readLast(query url.Values) (int, error) {
	switch periods, err := strconv.Atoi(query.Get("last")); {
	case query.Has("since") && query.Has("last"):
		return 0, problem.Invalidf("want either last or since")
	case query.Has("since"):
		return i.kept, nil
	case !query.Has("last"):
		return i.usual, nil
	case err != nil || periods < 1 || periods > i.kept:
		return 0, problem.Field("last").Value("%.40q", query.Get("last")).Invalidf("want 1 to %d %ss", i.kept, i.name)
	default:
		return periods, nil
	}
}

// readMoment returns a parameter in the zone of its default.
func readMoment(query url.Values, name string, absent time.Time) (time.Time, error) {
	if !query.Has(name) {
		return absent, nil
	}
	at, err := timezone.ParseTime(query.Get(name), absent.Location())
	if err != nil {
		return at, problem.Field(name).Value("%.40q", query.Get(name)).Invalidf("%v", err)
	}
	return at.In(absent.Location()), nil
}

func (q visitQuery) since() time.Time  { return q.edges[0] }
func (q visitQuery) before() time.Time { return q.edges[len(q.edges)-1] }

// span returns the range with these edges, for the state machine.
func (q visitQuery) span(edges ...time.Time) fsm.VisitRange {
	span := fsm.VisitRange{Now: q.now.Unix(), WithoutBots: q.withoutBots}
	for _, edge := range edges {
		span.Edges = append(span.Edges, edge.Unix())
	}
	return span
}

// counted returns the visits that the request asks for.
func (q visitQuery) counted(c fsm.VisitCount) int {
	if q.withoutBots {
		return int(c.People())
	}
	return int(c.Visits)
}
