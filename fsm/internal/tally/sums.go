package tally

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// The table visit_sums has a tally for each domain, and for each tag in each domain: the sum of the visits of
// the links that belong to it now. Package lists builds it like one of its indexes.
//
// Rewriting these rows for each entry would cost a read and a write per tag of each visited link. Instead, an
// entry writes all its changes as one row of a circular journal. A change of a sum with no pending changes is
// marked as the first. When that one is overwritten, all pending changes of the sum are settled: added to its
// row. So a row is written once per lap, and an entry settles no more sums than an earlier one has changed.

const (
	journalRows = 128
	// Changes beyond these sizes in bytes go directly to their rows. This bounds the journal, which each query
	// reads.
	maxJournalRow, maxJournalChange = 32 << 10, 512
	// Like a link, a sum keeps a fixed number of days, whatever their age, so that a wrong clock cannot expire them.
	// The extra ones leave room for days in the future.
	maxSumDays = Days + 32

	// A row of the journal is a sequence of protobuf fields with these numbers. Each holds the key of a sum with
	// its length, and a tally.
	firstChange, laterChange protowire.Number = 1, 2
)

var journalHead = []byte{0}

func journalKey(slot int) []byte { return []byte{1, byte(slot)} }

// appendSumKey appends the key of a sum. The tag "" stands for all links.
func appendSumKey(b []byte, tag, domain string) []byte {
	return append(protowire.AppendString(append(b, 2), tag), domain...)
}

// sumJournal is the journal in memory.
type sumJournal struct {
	oldest  int               // the slot that is overwritten next
	pending map[string][]byte // encoded tallies by the key of their sum
	changes map[string][]byte // the same for the current entry
	work    int               // see Ledger.Work
	scratch *pb.Visits
}

// zero returns an empty tally, which is valid until the next call.
func (j *sumJournal) zero() *pb.Visits {
	j.scratch.Visits, j.scratch.Bots = 0, 0
	for _, h := range histogramsOf(j.scratch) {
		*h.keys, *h.counts = (*h.keys)[:0], (*h.counts)[:0]
	}
	return j.scratch
}

// readJournal returns the pending changes of the wanted sums.
func readJournal(r *store.Reader, wanted func(key []byte) bool) (j sumJournal, err error) {
	j.pending = map[string][]byte{}
	head, _, err := r.Get(store.VisitSums, journalHead)
	if len(head) == 0 {
		return j, err
	}
	j.oldest = int(head[0])
	for i := 0; i < journalRows && err == nil; i++ {
		row, _, failed := r.Get(store.VisitSums, journalKey((j.oldest+i)%journalRows))
		err = cmp.Or(failed, eachChange(row, func(first bool, key, tally []byte) {
			// A later change without a first one has been settled.
			if has := j.pending[string(key)]; has != nil || first && wanted(key) {
				j.pending[string(key)] = append(has, tally...)
			}
		}))
	}
	return j, err
}

func eachChange(row []byte, visit func(first bool, key, tally []byte)) error {
	return eachField(row, func(kind protowire.Number, _, change []byte) error {
		key, n := protowire.ConsumeBytes(change)
		if n < 0 {
			return errTally
		}
		visit(kind == firstChange, key, change[n:])
		return nil
	})
}

// Load reads the journal.
func (l *Ledger) Load(db *store.DB) error {
	r, err := db.Reader()
	if err != nil {
		return err
	}
	defer r.Close()
	l.journal, err = readJournal(r, func([]byte) bool { return true })
	l.journal.changes, l.journal.scratch = map[string][]byte{}, &pb.Visits{}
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

// Work returns the total work of all calls of MoveSums that found visits to move. Only differences within one entry
// are the same on all replicas.
func (l *Ledger) Work() int { return l.journal.work }

// changeSums adds visits to the sums of some tags in the domain of a link, or subtracts them.
func (l *Ledger) changeSums(link string, tags []string, visits *pb.Visits, sign uint64) {
	change := l.journal.zero()
	addTally(change, visits, sign)
	key, tally := make([]byte, 0, 128), appendTally(make([]byte, 0, 128), change)
	for _, tag := range tags {
		key = appendSumKey(key[:0], tag, schema.DomainOf(link))
		l.journal.changes[string(key)] = append(l.journal.changes[string(key)], tally...)
	}
}

// MoveSums moves all visits of a link from the sums of old to those of link. It returns its work, in rows
// of an index.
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
		return 1
	}
	var row visitRow
	l.tx.Fail(row.decode(value))
	l.changeSums(key, from, &row.counts, minus)
	l.changeSums(key, to, &row.counts, plus)
	work = (len(from) + len(to)) * (2 + len(value)/1024)
	l.journal.work += work
	return work
}

// WriteSums writes the changes of the current entry.
func (l *Ledger) WriteSums() {
	j := &l.journal
	if len(j.changes) == 0 {
		return
	}
	l.settleOldest()
	var row, tally []byte
	for _, key := range slices.Sorted(maps.Keys(j.changes)) {
		change := j.zero()
		l.tx.Fail(addEncoded(change, j.changes[key]))
		if tally = appendTally(tally[:0], change); len(tally) > maxJournalChange || len(row) > maxJournalRow {
			l.addToSum(key, tally)
			continue
		}
		kind := laterChange
		if j.pending[key] == nil {
			kind = firstChange
		}
		j.pending[key] = append(j.pending[key], tally...)
		row = protowire.AppendTag(row, kind, protowire.BytesType)
		row = binary.AppendUvarint(row, uint64(protowire.SizeBytes(len(key))+len(tally)))
		row = append(protowire.AppendString(row, key), tally...)
	}
	l.tx.Batch.Put(store.VisitSums, journalKey(j.oldest), row)
	clear(j.changes)
	j.oldest = (j.oldest + 1) % journalRows
	l.tx.Batch.Put(store.VisitSums, journalHead, []byte{byte(j.oldest)})
}

func (l *Ledger) settleOldest() {
	row, _ := l.tx.Batch.Get(store.VisitSums, journalKey(l.journal.oldest))
	err := eachChange(slices.Clone(row), func(first bool, key, _ []byte) {
		if first {
			tallies := l.journal.pending[string(key)]
			delete(l.journal.pending, string(key))
			l.addToSum(string(key), tallies)
		}
	})
	l.tx.Fail(err)
}

// addToSum adds encoded tallies to the row of a sum. A sum without visits has no row.
func (l *Ledger) addToSum(key string, tallies []byte) {
	sum := l.journal.zero()
	row, _ := l.tx.Batch.Get(store.VisitSums, []byte(key))
	l.tx.Fail(cmp.Or(addEncoded(sum, row), addEncoded(sum, tallies)))
	if sum.Visits == 0 && l.journal.pending[key] == nil {
		l.tx.Batch.Delete(store.VisitSums, []byte(key))
		return
	}
	daysOf(sum).trim(0, maxSumDays)
	l.expireHours(sum)
	l.tx.Batch.Put(store.VisitSums, []byte(key), appendTally(nil, sum))
}
