package visittable

import (
	"cmp"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/store"
)

// LinkCount has the visits of a link in a range, without those in the journal.
type LinkCount struct {
	InRange, AllTime Count
	Approximate      uint64 // as in Report
	// First and Last are the start of the quarters of an hour with the first and the last visit in the range, in
	// Unix seconds, or 0. For visits from before command set 11, they are the start of an hour or a day.
	First, Last int64
}

// LinkCounter counts the visits of one link after the other in the same range.
type LinkCounter struct {
	from      *store.Reader
	to        *reporter
	row, past visitRow
}

// NewLinkCounter returns a counter for a range with one period.
func NewLinkCounter(r *store.Reader, span Range) *LinkCounter {
	return &LinkCounter{from: r, to: newReporter(span)}
}

// Bytes returns the size of the timelines that the counter has read.
func (c *LinkCounter) Bytes() int { return c.to.bytes }

// Count returns the visits of a link.
func (c *LinkCounter) Count(link string) (LinkCount, error) {
	value, _, err := c.from.Get(store.LinkVisits, []byte(link))
	count, failed := c.CountRow(link, value, 0)
	return count, cmp.Or(err, failed)
}

// CountRow counts a link's visits in the counter's time range, like Count, for a caller that has already read the
// link's row of link_visits. The second argument is that row.
//
// The last argument is a minimum number of visits, with which a caller can skip rarely visited links. If the link's
// visits in the range are clearly below the minimum, CountRow fills in only AllTime, which is much faster than an
// exact count.
func (c *LinkCounter) CountRow(link string, value []byte, least uint64) (LinkCount, error) {
	own, err := c.skim(value)
	if err != nil || own.total.Visits < least || !own.needsPast && own.inRange < least {
		return LinkCount{AllTime: own.total}, err
	}
	if err := c.row.decode(value); err != nil {
		return LinkCount{}, err
	}

	row, to := &c.row.counts, c.to
	if own.needsPast {
		value, _, err := c.from.Get(store.VisitArchive, pastKey(link))
		if past, failed := c.skim(value); err != nil || failed != nil || own.inRange+past.inRange < least {
			return LinkCount{AllTime: own.total}, cmp.Or(err, failed)
		}
		if err := c.past.decode(value); err != nil {
			return LinkCount{}, err
		}
		addPast(row, &c.past.counts)
	}

	clear(to.days)
	clear(to.hours)
	to.report.Periods[0], to.report.Approximate = Count{}, 0
	to.earliest, to.latest = 0, 0
	if n := len(row.Days); n > 0 && row.Days[n-1] >= to.first {
		err = ofLinks.Read(c.from, link, row.Timeline, to.first, to.last, to.count)
	}

	report := to.finish(row)
	return LinkCount{report.Periods[0], own.total, report.Approximate, to.earliest, to.latest}, err
}

// MayReach is a quick filter for links with few visits. row is an encoded row of link_visits. MayReach returns
// false only if the row's total is certainly below the given minimum.
//
// It decodes only the row's first field, which is normally the total. If the row starts with another field,
// MayReach returns true.
func MayReach(row []byte, least uint64) bool {
	const visitsField = 1
	number, kind, n := protowire.ConsumeTag(row)
	if number != visitsField || kind != protowire.VarintType {
		return true
	}

	total, size := protowire.ConsumeVarint(row[n:])
	return size < 0 || total >= least
}

// skimmed is what the days of a row tell about a range.
type skimmed struct {
	total     Count
	inRange   uint64 // the visits on the days in UTC that overlap with the range
	needsPast bool   // the past of the link may have more of them
}

// skim reads an encoded pb.Visits without allocating.
func (c *LinkCounter) skim(value []byte) (s skimmed, err error) {
	const visitsField, botsField, daysField, countsField = 1, 2, 4, 5
	var days, counts []byte
	err = eachField(value, func(number protowire.Number, _, content []byte) error {
		switch number {
		case visitsField:
			s.total.Visits, _ = binary.Uvarint(content)
		case botsField:
			s.total.Bots, _ = binary.Uvarint(content)
		case daysField:
			days = content
		case countsField:
			counts = content
		}
		return nil
	})

	first, _ := binary.Uvarint(days)
	for dated := uint64(0); ; {
		day, n := binary.Uvarint(days)
		count, m := binary.Uvarint(counts)
		if n <= 0 || m <= 0 {
			s.needsPast = uint32(first) > c.to.first && dated != s.total.Visits
			return s, err
		}

		dated += count
		if uint32(day) >= c.to.first && uint32(day) <= c.to.last {
			s.inRange += count
		}
		days, counts = days[n:], counts[m:]
	}
}
