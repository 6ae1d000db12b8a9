// Package tally counts visits. It keeps the table link_visits, with a row for each link and for the unknown keys of each
// domain, and the table visit_sums, with their sums by tag and domain. Visits reach both through the [Journal].
//
// These rows are bounded: they keep the latest days and hours, and the most frequent referrers, browsers and systems.
package tally

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// Ledger writes the tables link_visits and visit_sums. It belongs to the applying goroutine.
type Ledger struct {
	tx      *txn.Txn
	changes map[string][]byte // of the current entry: encoded tallies by the key of their sum
	work    int               // see Work
	ring    ring
	row     visitRow // scratch
	scratch *pb.Visits
}

// New returns a Ledger that has yet to be loaded.
func New(tx *txn.Txn) *Ledger { return &Ledger{tx: tx} }

// AddToRow returns an encoded row of link_visits with more visits, and the number of visits that it had.
func (l *Ledger) AddToRow(value []byte, add *pb.Visits) (_ []byte, before uint64, err error) {
	if l.tx.Uses(cmdset.VisitDetails) {
		return l.addToRow(value, add)
	}
	return l.addToOlderRow(value, add)
}

// addToOlderRow is addToRow before version 6.
func (l *Ledger) addToOlderRow(value []byte, add *pb.Visits) (_ []byte, before uint64, err error) {
	row := &pb.Visits{}
	if err := proto.Unmarshal(value, row); err != nil {
		return nil, 0, fmt.Errorf("table %s: %w", store.LinkVisits, err)
	}
	if before = row.Visits; l.tx.Uses(cmdset.FrequentNames) {
		mergeVisits(row, add, addNames)
	} else {
		mergeVisits(row, add, addFirstNames)
	}
	value, err = schema.Marshal(row)
	return value, before, err
}

// Merge adds the visits in add to those in to, within the limits of a row.
func Merge(to, add *pb.Visits) {
	mergeVisits(to, add, addNames)
	addHoursAndCountries(to, add, plus)
	hoursOf(to).trim(0, Hours)
}

func mergeVisits(to, add *pb.Visits, addNames func(to *map[string]uint64, add map[string]uint64)) {
	mergeCounts(to, add)
	addNames(&to.Referrers, add.Referrers)
	addNames(&to.Browsers, add.Browsers)
	addNames(&to.Systems, add.Systems)
}

func mergeCounts(to, add *pb.Visits) {
	to.Visits += add.Visits
	to.Bots += add.Bots
	to.Last = max(to.Last, add.Last)
	for day, count := range daysOf(add).all {
		addDay(to, day, count)
	}
}

func addDay(to *pb.Visits, day uint32, count uint64) {
	at, found := slices.BinarySearch(to.Days, day)
	if !found {
		to.Days, to.Counts = slices.Insert(to.Days, at, day), slices.Insert(to.Counts, at, 0)
	}
	to.Counts[at] += count
	if over := len(to.Days) - Days; over > 0 { // drop the oldest days
		to.Days, to.Counts = slices.Delete(to.Days, 0, over), slices.Delete(to.Counts, 0, over)
	}
}

// Total returns the field visits of an encoded pb.Visits. Decoding the rest would take much longer.
func Total(row []byte) (visits uint64, err error) {
	for len(row) > 0 {
		field, kind, n := protowire.ConsumeField(row)
		if n < 0 {
			return 0, protowire.ParseError(n)
		}
		if field == 1 && kind == protowire.VarintType {
			_, _, tag := protowire.ConsumeTag(row)
			visits, _ = protowire.ConsumeVarint(row[tag:])
		}
		row = row[n:]
	}
	return visits, nil
}

// Check checks a row of link_visits in a backup of a version of the command set.
func Check(value []byte, version uint32) error {
	row := &pb.Visits{}
	if err := proto.Unmarshal(value, row); err != nil {
		return err
	}
	if len(row.Days) != len(row.Counts) || !slices.IsSorted(row.Days) {
		return fmt.Errorf("%d days with %d counts, or in disorder", len(row.Days), len(row.Counts))
	}
	for _, h := range histogramsOf(row) {
		if version >= cmdset.VisitDetails && !h.valid() {
			return fmt.Errorf("%d hours or countries with %d counts, or in disorder", len(*h.keys), len(*h.counts))
		}
	}
	return nil
}
