package visittable

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A link's counts by day, hour, country, referrer, browser and system grow to several kilobytes, and a visit
// should not rewrite all that. So from command set 12 on, these counts move from time to time to a second row,
// called the link's past. That row is a pb.Visits in the table visit_archive.
//
// The link's row in link_visits keeps the totals, the timeline, and the days that came after the moved days.
// Readers add up the two rows.

const (
	// maxOpen is the number of days, hours, countries and referrers beyond which a row keeps
	// only openDays.
	maxOpen = 32
	// openDays leaves room for yesterday, or for a day that a wrong clock has put in the future.
	openDays = 2
	// pastSuffix ends the key of a past. The keys of timelines end with a multiple of 16.
	pastSuffix = 0xfe
)

func pastKey(link string) []byte { return append([]byte(link), pastSuffix) }

// needsClosing reports whether a row has days or names that belong in the past. The argument is the row's first day
// before the change.
func (r *visitRow) needsClosing(first uint32) bool {
	if max(len(r.names[0]), len(r.names[1]), len(r.names[2])) > roomForNames.Names {
		return true
	}
	v := &r.counts
	return len(v.Days) > openDays &&
		(v.Days[0] < first || len(v.Days)+len(v.Hours)+len(v.Countries)+len(r.names[0]) > maxOpen)
}

// closeDays moves the countries and names of a row to the past, and the days and hours before
// its open days.
func (l *Ledger) closeDays(link string, row *visitRow) {
	v, past := &row.counts, l.readPast(link)
	closed := &pb.Visits{
		Referrers: row.names[0].counts(),
		Browsers:  row.names[1].counts(),
		Systems:   row.names[2].counts(),
	}
	if len(v.Days) > openDays {
		open := v.Days[len(v.Days)-openDays]
		daysOf(v).moveTo(daysOf(closed), open)
		hoursOf(v).moveTo(hoursOf(closed), open*24)
	}

	countriesOf(v).moveTo(countriesOf(closed), lastCountry+1)
	clear(row.names[:])
	l.merge(past, closed, roomForNames)
	l.tx.Batch.Put(store.VisitArchive, pastKey(link), l.encode(past))
}

// readPast returns the past of a link, which may be empty. It is valid until the next call.
func (l *Ledger) readPast(link string) *visitRow {
	value, _ := l.tx.Batch.Get(store.VisitArchive, pastKey(link))
	l.tx.Fail(l.past.decode(slices.Clone(value)))
	return &l.past
}

// addPast adds the past of a link to its row.
func addPast(row, past *pb.Visits) {
	mergeVisits(row, past, addNames)
	addHoursAndCountries(row, past, plus)
}
