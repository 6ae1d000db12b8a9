// Package visittable counts visits. The table link_visits has a row for each link. It also has one row per domain
// for the visits to keys that have no link. The table visit_sums has the sums of the links' visits by tag and by
// domain.
//
// The size of these rows is limited: a row keeps only the latest days and hours, and the most frequent referrers,
// browsers and systems. From command set 11 on (a version of the log's commands), each row also has a timeline,
// which counts the visits over time (package timeline). A [Report] reads the timeline to break the visits down by
// period and by details such as the country.
//
// New visits normally wait in a queue, the [Journal]. Once a minute, the leader moves them to the two tables,
// so that many visits of one link cost only one write. The leader starts earlier when the traffic drops, or
// when the journal reaches 64 MiB.
package visittable

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// The archives of timelines. A sum has room for more names than a link, because it has those of
// many.
var (
	ofLinks = timeline.Archive{Table: store.VisitArchive, Room: roomForNames, OlderRoom: timeline.Room{Names: 32}}
	ofSums  = timeline.Archive{
		Table:     store.VisitSums,
		Room:      timeline.Room{Names: 256, Leading: 128},
		OlderRoom: timeline.Room{Names: 128},
	}
)

// Ledger writes the tables link_visits, visit_archive and visit_sums. It belongs to the
// applying goroutine.
type Ledger struct {
	tx        *txn.Txn
	changes   map[string][]byte        // of the current entry: encoded tallies by the key of their sum
	timelines map[string]*timeline.Sum // the same for their timelines
	backlogs  map[string]backlog       // copies of some rows, by the key of their sum
	work      int                      // see Work
	ring      ring
	row, past visitRow // scratch
	scratch   *pb.Visits
}

// New returns a Ledger that has yet to be loaded.
func New(tx *txn.Txn) *Ledger { return &Ledger{tx: tx} }

// AddToRow adds visits to value, an encoded row of link_visits. It returns the new row, and the row's totals
// before the addition.
//
// The row includes a timeline, which counts the visits by time and by details such as the referrer. A timeline keeps
// only a limited number of referrers per day, so adding a new referrer may remove an old one. AddToRow overwrites
// add.Timeline with the net change, including such removals. The caller can then apply the same change to the sums
// that include this link.
func (l *Ledger) AddToRow(key string, value []byte, add *pb.Visits) (_ []byte, before Count) {
	if l.tx.Uses(cmdset.VisitDetails) {
		return l.addToRow(key, value, add)
	}
	return l.addToOlderRow(value, add)
}

// addToOlderRow is addToRow before command set 6.
func (l *Ledger) addToOlderRow(value []byte, add *pb.Visits) (_ []byte, before Count) {
	row := &pb.Visits{}
	if err := proto.Unmarshal(value, row); err != nil {
		l.tx.Fail(fmt.Errorf("table %s: %w", store.LinkVisits, err))
		return value, before
	}

	before = Count{row.Visits, row.Bots}
	if l.tx.Uses(cmdset.FrequentNames) {
		mergeVisits(row, add, addOlderNames)
	} else {
		mergeVisits(row, add, addFirstNames)
	}

	value, err := schema.Marshal(row)
	l.tx.Fail(err)
	return value, before
}

// Delete deletes the row of a link with its timeline and its past.
func (l *Ledger) Delete(key string) {
	value, visited := l.tx.Batch.Get(store.LinkVisits, []byte(key))
	if !visited && l.tx.Uses(cmdset.UnvisitedLinks) {
		return
	}

	_, head, err := scanRow(value)
	l.tx.Fail(err)
	ofLinks.Drop(l.tx, key, head)
	if visited && l.tx.Batch.Has(store.VisitArchive, pastKey(key)) {
		l.tx.Batch.Delete(store.VisitArchive, pastKey(key))
	}
	l.tx.Batch.Delete(store.LinkVisits, []byte(key))
}

// MoveWork estimates the work of adding the timeline of a link to sums, or of subtracting it,
// in the unit of fsm.Work.
func MoveWork(rows schema.Getter, link string) int {
	const mostVisits = 25_000                               // with more, a timeline hardly grows
	value, _, _ := rows.Get(store.LinkVisits, []byte(link)) // applying the command reports any damage
	if total, head, _ := scanRow(value); head.HasArchive() {
		return 8 + int(min(total.Visits, mostVisits))/100
	}
	return 0
}

// Merge adds the visits of its second argument to the first, within the limits of a row.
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

// Total returns the totals in an encoded pb.Visits.
func Total(row []byte) (Count, error) {
	total, _, err := scanRow(row)
	return total, err
}

// scanRow returns some fields of an encoded pb.Visits. Decoding the rest would take much longer.
func scanRow(row []byte) (total Count, head timeline.Head, err error) {
	const visitsField, botsField, timelineField = 1, 2, 150
	err = eachField(row, func(number protowire.Number, field, content []byte) error {
		switch kind := protowire.Type(field[0] & 7); {
		case number == visitsField && kind == protowire.VarintType:
			total.Visits, _ = protowire.ConsumeVarint(content)
		case number == botsField && kind == protowire.VarintType:
			total.Bots, _ = protowire.ConsumeVarint(content)
		case number == timelineField && kind == protowire.BytesType:
			head = content
		}
		return nil
	})

	return total, head, err
}

// Check checks a backup's row of link_visits. version is the backup's command set.
func Check(value []byte, version uint32) error {
	row := &pb.Visits{}
	if err := proto.Unmarshal(value, row); err != nil {
		return err
	}
	if len(row.Days) != len(row.Counts) || !slices.IsSorted(row.Days) {
		return fmt.Errorf("%d days with %d counts, or in disorder", len(row.Days), len(row.Counts))
	}
	if len(row.Timeline) > 0 && version < cmdset.VisitRanges || !timeline.Head(row.Timeline).Valid() {
		return errTimeline
	}

	for _, h := range histogramsOf(row) {
		if version >= cmdset.VisitDetails && !h.valid() {
			return fmt.Errorf("%d hours or countries with %d counts, or in disorder", len(*h.keys), len(*h.counts))
		}
	}
	return nil
}

var errTimeline = errors.New("a malformed timeline of visits")

// CheckArchive checks a backup's row of visit_archive. version is the backup's command set.
func CheckArchive(key, value []byte, version uint32) error {
	if version >= cmdset.ClosedDays && len(key) > 1 && key[len(key)-1] == pastSuffix {
		return Check(value, version)
	}
	if version < cmdset.VisitRanges || !timeline.ValidRow(key, value) {
		return errTimeline
	}
	return nil
}
