package visittable

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// In seconds.
const (
	quarterLength = 15 * 60
	hourLength    = 60 * 60
	dayLength     = 24 * hourLength
)

// Count is a number of visits, and of the bots among them.
type Count struct{ Visits, Bots uint64 }

// People returns the visits that are not known to be those of bots.
func (c Count) People() uint64 { return c.Visits - min(c.Bots, c.Visits) }

// Range is a sequence of periods. Its times are in Unix seconds.
type Range struct {
	// Edges has the start of each period, and the end of the last. They ascend, and are
	// multiples of a Quarter.
	Edges []int64
	// Now tells which days and hours are still complete.
	Now int64
	// WithoutBots means that the reader subtracts the bots.
	WithoutBots bool
}

// Report has the visits in a Range, split into periods.
//
// Visits from before command set 11 (a version of the log's commands) have no exact time: kgs recorded only their day
// or hour, in UTC. If such a day or hour straddles two periods, all its visits count in the period that contains at
// least half of it. If no period does, the report leaves these visits out. Nor did kgs record which of these old
// visits came from bots; it kept only the all-time number of bot visits.
type Report struct {
	AllTime *pb.Visits // without its timeline
	Periods []Count
	// Approximate is the number of visits that may be counted wrongly, because they are from before command set 11.
	// kgs then recorded only the day or hour of a visit, so the visit may really belong to a neighboring period, or
	// be counted on the wrong side of the range's start or end. kgs also did not record which visits came from
	// bots. So with Range.WithoutBots, Approximate includes the old visits that may be from bots.
	Approximate uint64
	Details     Details
	// Unfolded is the time, in Unix milliseconds, from which on the report may lack visits that are in the log,
	// because they wait in the journal. It is 0 if the report lacks none.
	Unfolded int64
}

// Details breaks down visits by country, referrer, browser and operating system. It leaves out bots, and covers
// the whole UTC days that overlap the requested range. People is the total of these visits.
//
// In the maps, the name "" means unknown, or for referrers a direct visit. A map can add up to less than People,
// because kgs stores only a limited number of names.
type Details struct {
	Since, Before                           int64 // Unix seconds
	People                                  uint64
	Countries, Referrers, Browsers, Systems map[string]uint64
	// Undescribed is the number of visits on these days that are from before command set 11,
	// including bots.
	Undescribed uint64
}

// reporter builds a Report from the timelines and then the row of the same visits.
type reporter struct {
	Range
	report      Report
	first, last uint32 // days
	firstHour   uint32 // that rows still have
	// The visits in the timelines. A row has these too, and those from before command set 11.
	days, hours map[uint32]uint64
	bytes       int // of the timelines

	earliest, latest int64 // see LinkCount
}

func newReporter(span Range) *reporter {
	r := &reporter{Range: span, days: map[uint32]uint64{}, hours: map[uint32]uint64{}}
	r.first, r.last = uint32(max(0, span.Edges[0])/dayLength), uint32(max(0, span.Edges[len(span.Edges)-1]-1)/dayLength)
	r.firstHour = uint32(max(0, span.Now/hourLength-Hours+1))
	r.report.Periods = make([]Count, len(span.Edges)-1)
	r.report.Details = Details{
		Since:     int64(r.first) * dayLength,
		Before:    int64(r.last+1) * dayLength,
		Countries: map[string]uint64{},
		Referrers: map[string]uint64{},
		Browsers:  map[string]uint64{},
		Systems:   map[string]uint64{},
	}

	return r
}

// period returns the number of the period that contains a time.
func (r *reporter) period(at int64) (i int, ok bool) {
	i, _ = slices.BinarySearch(r.Edges, at+1)
	return i - 1, i > 0 && i < len(r.Edges)
}

// count adds a timeline to the periods.
func (r *reporter) count(t timeline.Timeline) {
	r.bytes += len(t)
	for day, cells := range t.Days {
		if day < r.first || day > r.last {
			continue
		}

		var total uint64
		cells.Quarters(func(quarter uint32, bot bool, count uint64) {
			quarter += day * timeline.QuartersPerDay
			total += count
			if quarter/quartersPerHour >= r.firstHour {
				r.hours[quarter/quartersPerHour] += count
			}
			if i, ok := r.period(int64(quarter) * quarterLength); ok {
				r.report.Periods[i].Visits += count
				if bot {
					r.report.Periods[i].Bots += count
				}
				if count > 0 && !(bot && r.WithoutBots) {
					r.noteVisit(int64(quarter) * quarterLength)
				}
			}
		})

		r.days[day] += total
	}
}

func (r *reporter) noteVisit(at int64) {
	r.earliest = min(cmp.Or(r.earliest, at), at)
	r.latest = max(r.latest, at)
}

// describe adds a timeline to the periods and the details.
func (r *reporter) describe(t timeline.Timeline) {
	r.count(t)
	d := &r.report.Details
	names := [...]map[string]uint64{d.Countries, d.Referrers, d.Browsers, d.Systems}
	for day, cells := range t.Days {
		if day < r.first || day > r.last {
			continue
		}
		cells.Quarters(func(_ uint32, bot bool, count uint64) {
			if !bot {
				d.People += count
			}
		})
		cells.Details(func(kind timeline.Kind, name []byte, count uint64) {
			names[kind-timeline.Country][string(name)] += count
		})
	}
}

// finish adds the visits of a row that the timelines lack, by hour as far as the row has hours.
func (r *reporter) finish(row *pb.Visits) Report {
	r.report.AllTime, row.Timeline = row, nil
	for hour, count := range hoursOf(row).all {
		if day := hour / 24; hour >= r.firstHour && day >= r.first && day <= r.last && count > r.hours[hour] {
			r.days[day] += count - r.hours[hour]
			r.place(int64(hour)*hourLength, int64(hour+1)*hourLength, count-r.hours[hour])
		}
	}

	for day, count := range daysOf(row).all {
		if day < r.first || day > r.last || int64(day) <= r.Now/dayLength-Days || count <= r.days[day] {
			continue
		}
		start, end := int64(day)*dayLength, int64(day+1)*dayLength
		if hours := int64(r.firstHour) * hourLength; start < hours {
			end = min(end, hours)
		}
		r.place(start, end, count-r.days[day])
	}

	return r.report
}

// place adds visits of which it is only known that they lie between two times.
func (r *reporter) place(start, end int64, count uint64) {
	r.report.Details.Undescribed += count
	if end <= r.Edges[0] || start >= r.Edges[len(r.Edges)-1] {
		return
	}

	var shared int64
	if i, ok := r.period((start + end) / 2); ok {
		shared = min(end, r.Edges[i+1]) - max(start, r.Edges[i])
		if 2*shared >= end-start {
			r.report.Periods[i].Visits += count
			r.noteVisit(max(start, r.Edges[0]))
		}
	}

	if shared < end-start || r.WithoutBots && r.report.AllTime.Bots > 0 {
		r.report.Approximate += count
	}
}
