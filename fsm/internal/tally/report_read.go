package tally

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// ReportLink returns the visits of a link in a range, including those in the journal.
func ReportLink(db *store.DB, link string, span Range) (Report, error) {
	r, err := db.Reader()
	if err != nil {
		return Report{}, err
	}
	defer r.Close()
	row, unfolded, err := readLink(r, link)
	if err != nil {
		return Report{}, err
	}
	to := newReporter(span)
	to.describe(unfolded)
	err = ofLinks.Read(r, link, row.Timeline, to.first, to.last, to.describe)
	return to.finish(row), err
}

// ReportMisses returns the misses in a range, of a domain or of all domains for "".
func ReportMisses(db *store.DB, domain string, span Range) (Report, error) {
	r, err := db.Reader()
	if err != nil {
		return Report{}, err
	}
	defer r.Close()
	sum, to := &pb.Visits{}, newReporter(span)
	err = eachDomain(r, store.LinkVisits, missKey(""), domain, func(key, value []byte) error {
		row := &pb.Visits{}
		err := proto.Unmarshal(value, row)
		addTally(sum, row, plus)
		return cmp.Or(err, ofLinks.Read(r, string(key), row.Timeline, to.first, to.last, to.describe))
	})
	return to.finish(sum), err
}

// ReportSum returns the visits in a range of a sum, as in EachSum. The details lack the visits in the journal.
func ReportSum(r *store.Reader, domain, tag string, span Range) (Report, error) {
	to := newReporter(span)
	var ignored pb.Visits
	err := eachDomain(r, store.VisitSums, appendSumKey(nil, tag, ""), domain, func(key, row []byte) error {
		head, err := addRow(&ignored, row)
		return cmp.Or(err, ofSums.Read(r, sumOwner(string(key)), head, to.first, to.last, to.describe))
	})
	if tag == "" {
		err = cmp.Or(err, eachDomain(r, store.VisitJournal, domainKey(""), domain, func(_, row []byte) error {
			unfolded, err := addRow(&ignored, row)
			to.count(unfolded)
			return err
		}))
	}
	err = cmp.Or(err, EachSum(r, domain, []string{tag}, func(_ string, sum *pb.Visits) error {
		to.finish(sum)
		return nil
	}))
	return to.report, err
}

// LinkCount has the visits of a link in a range, without those in the journal.
type LinkCount struct {
	InRange, AllTime Count
	Approximate      uint64 // as in Report
}

// LinkCounter counts the visits of one link after the other in the same range.
type LinkCounter struct {
	from *store.Reader
	to   *reporter
	row  visitRow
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
	if err = cmp.Or(err, c.row.decode(value)); err != nil {
		return LinkCount{}, err
	}
	row, to := &c.row.counts, c.to
	clear(to.days)
	clear(to.hours)
	to.report.Periods[0], to.report.Approximate = Count{}, 0
	if n := len(row.Days); n > 0 && row.Days[n-1] >= to.first {
		err = ofLinks.Read(c.from, link, row.Timeline, to.first, to.last, to.count)
	}
	report := to.finish(row)
	return LinkCount{report.Periods[0], Count{row.Visits, row.Bots}, report.Approximate}, err
}
