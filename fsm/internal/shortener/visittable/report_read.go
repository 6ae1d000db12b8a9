package visittable

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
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

// ReportSum returns the visits in a range of a sum, as in EachSum. The details lack the visits
// in the journal.
func ReportSum(r *store.Reader, domain, tag string, span Range) (Report, error) {
	to := newReporter(span)
	var ignored pb.Visits
	err := eachDomain(r, store.VisitSums, appendSumKey(nil, tag, ""), domain, func(key, row []byte) error {
		head, err := addRow(&ignored, row)
		var sum timeline.Sum
		add := func(t timeline.Timeline) { sum.Add(slices.Clone(t.Between(to.first, to.last))) }
		err = cmp.Or(err, readBacklog(r, string(key), func(_, change []byte) error {
			days, err := addRow(&ignored, change)
			add(days)
			return err
		}), ofSums.Read(r, sumOwner(string(key)), head, to.first, to.last, add))
		days, _ := sum.Total().Limited(ofSums.Room)
		to.describe(days)
		return err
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
	if err == nil {
		to.report.Unfolded, err = UnfoldedSince(r)
	}
	return to.report, err
}
