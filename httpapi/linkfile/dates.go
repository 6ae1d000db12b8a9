package linkfile

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// Spreadsheets save a date as 3/14/2035 in the United States, and as 14/03/2035 in Britain. A day above
// 12 shows the order for its whole column.

// dateOrder is the set of orders that the dates of a column have shown.
type dateOrder int

const (
	monthFirst dateOrder = 1 << iota
	dayFirst
)

var (
	errNoOrder   = fmt.Errorf("no date in the column shows whether the day or the month is first: %w", errTime)
	errTwoOrders = fmt.Errorf("some dates in the column begin with the day, others with the month: %w", errTime)
)

// localDate matches a date whose year is last, and the time after it.
var localDate = lazy.Regexp(`^(\d\d?)[/-](\d\d?)[/-](\d{4})(?:,? (\d\d?:\d\d(?::\d\d)?)[ \x{202f}]?([AaPp][Mm])?)?$`)

// splitDate returns the submatches of localDate, or nil, and the order that the date shows, if any.
func splitDate(cell string) (parts []string, shown dateOrder) {
	if len(cell) < len("1/1/2035") || !strings.ContainsAny(cell[:3], "/-") { // saves time for most cells
		return nil, 0
	}
	parts = localDate().FindStringSubmatch(cell)
	if parts == nil {
		return nil, 0
	}

	first, _ := strconv.Atoi(parts[1])
	second, _ := strconv.Atoi(parts[2])
	switch {
	case first > 12 && second <= 12:
		return parts, dayFirst
	case second > 12 && first <= 12:
		return parts, monthFirst
	}
	return parts, 0
}

// timeIn is timeOf for a cell of a column. The cell may say that there is no such time.
func (d *draft) timeIn(column int, cell string) (time.Time, error) {
	parts, shown := splitDate(cell)
	if parts == nil {
		return limitTimeOf(cell)
	}

	t := d.m.tallyOf(d.c, column)
	if !t.hasLookedAhead {
		t.hasLookedAhead = true
		for later := range d.ahead() {
			_, order := splitDate(later.cell(later.cells, d.c.fields[column]))
			t.dates |= order
		}
	}
	t.dates |= shown

	month, day := parts[1], parts[2]
	switch {
	case t.dates == monthFirst|dayFirst:
		return time.Time{}, errTwoOrders
	case t.dates == dayFirst:
		month, day = day, month
	case t.dates == 0 && strings.TrimLeft(month, "0") != strings.TrimLeft(day, "0"):
		return time.Time{}, errNoOrder
	}

	text := strings.TrimSpace(fmt.Sprint(parts[3], "-", month, "-", day, " ", parts[4], strings.ToUpper(parts[5])))
	return timeOf(text)
}
