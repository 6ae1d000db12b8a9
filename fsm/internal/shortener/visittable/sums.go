package visittable

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// The table visit_sums holds sums of visits: one for all links of each domain, and one for the domain's links with
// each tag. A sum covers the links that have the tag now, including their earlier visits.
//
// The table is first built in the background, in the same way as the indexes (see package lists). Each log entry
// collects its changes in memory, and writes each changed sum once.

// Like a link, a sum keeps a fixed number of days, whatever their age, so that a wrong clock
// cannot expire them. The extra ones leave room for days in the future.
const maxSumDays = Days + 32

// The first byte of a key in visit_sums. The ring has the lower ones.
const (
	sumRow byte = iota + 2
	archiveRow
	backlogRow
	changeRow
)

// appendSumKey appends the key of a sum. The tag "" stands for all links.
func appendSumKey(b []byte, tag, domain string) []byte {
	return append(protowire.AppendString(append(b, sumRow), tag), domain...)
}

// sumOwner returns the owner of a sum's rows in its archive.
func sumOwner(key string) string { return string(archiveRow) + key[1:] }

// zero returns an empty tally, which is valid until the next call.
func (l *Ledger) zero() *pb.Visits {
	l.scratch.Visits, l.scratch.Bots = 0, 0
	for _, h := range histogramsOf(l.scratch) {
		*h.keys, *h.counts = (*h.keys)[:0], (*h.counts)[:0]
	}
	return l.scratch
}

// Load reads the ring.
func (l *Ledger) Load(db *store.DB) error {
	r, err := db.Reader()
	if err != nil {
		return err
	}
	defer r.Close()
	l.ring, err = readRing(r, func([]byte) bool { return true })
	l.changes, l.timelines, l.scratch = map[string][]byte{}, map[string]*timeline.Sum{}, &pb.Visits{}
	l.backlogs = map[string]backlog{}
	return err
}

// sumsOf returns "" and the distinct tags of a link. A nil link is in no sum.
func sumsOf(link *pb.Link) []string {
	if link == nil {
		return nil
	}
	tags := append(make([]string, 1, 1+len(link.Tags)), link.Tags...)
	slices.Sort(tags)
	return slices.Compact(tags)
}

// AddToSums adds new visits of a link to its sums.
func (l *Ledger) AddToSums(key string, link *pb.Link, visits *pb.Visits) {
	l.changeSums(key, sumsOf(link), visits, plus)
}

// Work returns the total work of all calls of MoveSums that found visits to move. Only
// differences within one entry are the same on all replicas.
func (l *Ledger) Work() int { return l.work }

// changeSums adds visits to the sums of some tags in the domain of a link, or subtracts them.
// Their timeline is no head.
func (l *Ledger) changeSums(link string, tags []string, visits *pb.Visits, sign uint64) {
	change := l.zero()
	addTally(change, visits, sign)
	key, tally := make([]byte, 0, 128), appendTally(make([]byte, 0, 128), change)
	days := timeline.Timeline(visits.Timeline)
	if sign == minus && len(tags) > 0 {
		days = days.Negated()
	}

	for _, tag := range tags {
		key = appendSumKey(key[:0], tag, schema.DomainOf(link))
		l.changes[string(key)] = append(l.changes[string(key)], tally...)
		if len(days) == 0 {
			continue
		}
		sum := l.timelines[string(key)]
		if sum == nil {
			sum = &timeline.Sum{}
			l.timelines[string(key)] = sum
		}
		sum.Add(days)
	}
}

// WorkWithoutVisits is what MoveSums returns for a link that has no row of visits.
const WorkWithoutVisits = 1

// MoveSums moves all visits of a link from the sums of old to those of link. It returns its
// work, in rows of an index.
func (l *Ledger) MoveSums(key string, old, link *pb.Link) (work int) {
	without := func(a, b *pb.Link) []string {
		others := sumsOf(b)
		return slices.DeleteFunc(sumsOf(a), func(tag string) bool { return slices.Contains(others, tag) })
	}
	from, to := without(old, link), without(link, old)
	if len(from)+len(to) == 0 {
		return 0
	}

	value, ok := l.tx.Batch.Get(store.LinkVisits, []byte(key))
	if !ok {
		return WorkWithoutVisits
	}

	var row visitRow
	l.tx.Fail(row.decode(value))
	addPast(&row.counts, &l.readPast(key).counts)
	days, rows := ofLinks.Whole(l.tx, key, row.counts.Timeline)
	row.counts.Timeline = days
	l.changeSums(key, from, &row.counts, minus)
	l.changeSums(key, to, &row.counts, plus)
	work = (len(from) + len(to)) * (2 + len(value)/1024 + rows + len(days)/1024)
	l.work += work
	return work
}

// WriteSums writes the changes of the current entry.
func (l *Ledger) WriteSums() {
	if len(l.changes) == 0 {
		return
	}
	defer clear(l.changes)
	defer clear(l.timelines)

	keys := slices.Sorted(maps.Keys(l.changes))
	if !l.tx.Uses(cmdset.VisitJournal) {
		l.writeToRing(keys)
		return
	}

	for _, key := range keys {
		var days timeline.Timeline
		if sum := l.timelines[key]; sum != nil {
			days = sum.Total()
		}
		if l.tx.Uses(cmdset.SumBacklogs) {
			l.addToBacklog(key, l.changes[key], days)
		} else {
			l.addToSum(key, l.changes[key], days)
		}
	}
}

// addToSum adds encoded tallies, and the change of its timeline, to the row of a sum. A sum
// without visits has no row.
func (l *Ledger) addToSum(key string, tallies []byte, days timeline.Timeline) {
	sum := l.zero()
	row, _ := l.tx.Batch.Get(store.VisitSums, []byte(key))
	head, err := addRow(sum, row)
	l.tx.Fail(cmp.Or(err, addEncoded(sum, tallies)))
	if sum.Visits == 0 && l.ring.pending[key] == nil {
		ofSums.Drop(l.tx, sumOwner(key), head)
		l.tx.Batch.Delete(store.VisitSums, []byte(key))
		return
	}

	daysOf(sum).trim(0, maxSumDays)
	l.expireHours(sum)
	head, _ = ofSums.Add(l.tx, sumOwner(key), slices.Clone(head), days) // the next lookup overwrites row
	l.tx.Batch.Put(store.VisitSums, []byte(key), append(appendTally(make([]byte, 0, len(row)+128), sum), head...))
}
