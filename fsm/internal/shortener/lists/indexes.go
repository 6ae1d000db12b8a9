package lists

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Indexes writes the table link_lists. Any goroutine may call Work, and only the applying one
// the other methods.
type Indexes struct {
	tx          *txn.Txn
	sums        *visittable.Ledger  // of the table visit_sums, which Indexes builds and updates like one of its own
	started     []startedIndex      // ordered by id
	tagChanges  map[string]int64    // what the current entry adds to rows of tagCounts
	counts      countCache          // of rows of tagCounts
	linksByTags [maxTags + 1]uint64 // a copy of these counts
	row         []byte              // scratch
	old, rows   [][]byte            // scratch
	published   atomic.Pointer[published]
}

// published is what Work needs.
type published struct {
	started  []index
	mostTags int // of any link
}

// NewIndexes returns Indexes that have yet to be loaded.
func NewIndexes(tx *txn.Txn, sums *visittable.Ledger) *Indexes { return &Indexes{tx: tx, sums: sums} }

// startedIndex is an index that is complete or being built.
type startedIndex struct {
	index
	build *pb.IndexBuild
}

func (x startedIndex) covers(key string) bool { return x.build.Complete || key < x.build.From }

func (x startedIndex) ordersByVisits() bool { return x.order().hasVisits() }

func (x startedIndex) buildsCounts() bool { return x.scope() == tagCounts && !x.build.Complete }

func readStarted(db *store.DB) (started []startedIndex, err error) {
	err = schema.EachRow(db, store.LinkLists, []byte{0, 0}, []byte{1}, func(key, value []byte) error {
		x := startedIndex{index(key[1]), &pb.IndexBuild{}}
		started = append(started, x)
		return proto.Unmarshal(value, x.build)
	})
	return started, err
}

// Load reads which indexes exist, and how far they are built.
func (ix *Indexes) Load(db *store.DB) (err error) {
	ix.tagChanges = map[string]int64{}
	ix.counts = countCache{}
	for tags := range ix.linksByTags {
		value, _, err := db.Get(store.LinkLists, append([]byte(linksByTagsPrefix), byte(tags)))
		if err != nil {
			return err
		}
		ix.linksByTags[tags], _ = binary.Uvarint(value)
	}
	ix.started, err = readStarted(db)
	return err
}

var linksByTagsPrefix = string((tagCounts | revised).appendPrefix(nil, "", linksByTags))

// Publish makes the started indexes visible to Work.
func (ix *Indexes) Publish() {
	p := &published{mostTags: maxTags}
	for _, x := range ix.started {
		p.started = append(p.started, x.index)
	}
	for isComplete(ix.started, tagCounts|revised) && p.mostTags > 0 && ix.linksByTags[p.mostTags] == 0 {
		p.mostTags--
	}
	ix.published.Store(p)
}

// visits returns the visits of a link if an index needs them.
func (ix *Indexes) visits(key string) visittable.Count {
	if !slices.ContainsFunc(ix.started, startedIndex.ordersByVisits) {
		return visittable.Count{}
	}
	row, _ := ix.tx.Batch.Get(store.LinkVisits, []byte(key))
	visits, err := visittable.Total(row)
	if err != nil {
		ix.tx.Fail(fmt.Errorf("visits of %q: %w", key, err))
	}
	return visits
}

// Update updates the indexes for a changed link. old is nil for a new link, and link for a
// deleted one.
func (ix *Indexes) Update(key string, old, link *pb.Link) {
	before, after := newListed(key, old, visittable.Count{}), newListed(key, link, visittable.Count{})

	// A link that keeps its tags and its owner, such as one that is paused, keeps its place in the sums, the counts
	// and the lists by visits.
	staysListed := old != nil && link != nil && old.Owner == link.Owner && slices.Equal(before.tags, after.tags)
	if old != nil && !staysListed {
		if ix.isSummed(key) && ix.tx.Batch.Has(store.LinkVisits, []byte(key)) {
			ix.sums.MoveSums(key, old, link)
		}
		before.visits = ix.visits(key)
		after.visits = before.visits
	}

	for _, x := range ix.started {
		switch {
		case !x.covers(key):
		case staysListed && (x.scope() == tagCounts || x.ordersByVisits()):
		case old == nil:
			ix.addRows(x.index, &after)
		default:
			ix.replaceRows(x.index, &before, &after)
		}
	}
}

// relistVisited updates the indexes for a link whose visits have changed.
func (ix *Indexes) relistVisited(key string, link *pb.Link, from, to visittable.Count) {
	before := newListed(key, link, from)
	after := before
	after.visits = to
	for _, x := range ix.started {
		if x.order().hasVisits() && x.covers(key) {
			ix.replaceRows(x.index, &before, &after)
		}
	}
}

// addRows writes the rows of a link that is not in the index, and returns their number.
func (ix *Indexes) addRows(x index, l *listed) int {
	rows := x.rows(l)
	for i := range rows {
		ix.row = x.appendRow(ix.row[:0], l, i)
		if x.scope() == tagCounts {
			ix.tagChanges[string(ix.row)]++
		} else {
			ix.tx.AddIndexRow(store.LinkLists, ix.row)
		}
	}
	return rows
}

// replaceRows writes the rows that differ between two states of a link.
func (ix *Indexes) replaceRows(x index, before, after *listed) {
	ix.old, ix.rows = x.rowsOf(before, ix.old), x.rowsOf(after, ix.rows)
	for _, row := range ix.old {
		switch {
		case hasRow(ix.rows, row):
		case x.scope() == tagCounts:
			ix.tagChanges[string(row)]--
		default:
			ix.tx.Batch.Delete(store.LinkLists, row)
		}
	}

	for _, row := range ix.rows {
		switch {
		case hasRow(ix.old, row):
		case x.scope() == tagCounts:
			ix.tagChanges[string(row)]++
		default:
			ix.tx.Batch.Put(store.LinkLists, row, nil)
		}
	}
}

// rowsOf returns the keys of a link's rows in the index. It reuses the memory of an earlier result.
func (x index) rowsOf(l *listed, reuse [][]byte) [][]byte {
	count := x.rows(l)
	rows := slices.Grow(reuse[:0], count)[:count]
	for i := range rows {
		rows[i] = x.appendRow(rows[i][:0], l, i)
	}
	return rows
}

func hasRow(rows [][]byte, row []byte) bool {
	return slices.ContainsFunc(rows, func(other []byte) bool { return bytes.Equal(other, row) })
}

// WriteTagCounts writes the counts that the current entry has changed.
func (ix *Indexes) WriteTagCounts() {
	for len(ix.tagChanges) > 0 { // new and vanished tags change the numbers of tags in a second round
		changes := ix.tagChanges
		ix.tagChanges = map[string]int64{}
		for _, row := range slices.Sorted(maps.Keys(changes)) {
			if changes[row] != 0 {
				ix.changeCount(row, changes[row])
			}
		}
	}

	if len(ix.counts) > maxKeptCounts && !slices.ContainsFunc(ix.started, startedIndex.buildsCounts) {
		ix.counts = countCache{}
	}
}

func (ix *Indexes) changeCount(row string, change int64) {
	before := ix.counts.get(ix.tx.Batch, row)
	count := before + uint64(change)
	ix.counts.set(row, count)
	if count == 0 {
		ix.tx.Batch.Delete(store.LinkLists, []byte(row))
	} else {
		ix.tx.Batch.Put(store.LinkLists, []byte(row), binary.AppendUvarint(nil, count))
	}

	x, nameAt := index(row[0]), 1
	if x&perDomain != 0 {
		nameAt = strings.IndexByte(row, 0) + 1
	}

	switch {
	case strings.HasPrefix(row, linksByTagsPrefix):
		ix.linksByTags[row[len(linksByTagsPrefix)]] = count
		ix.tx.Unpublished = ix.tx.Unpublished || before == 0 || count == 0
	case x&revised == 0 || row[nameAt:] == allTags:
	case before == 0:
		ix.tagChanges[row[:nameAt]+allTags]++
	case count == 0:
		ix.tagChanges[row[:nameAt]+allTags]--
	}
}

// isSummed reports whether the sums include a link.
func (ix *Indexes) isSummed(key string) bool {
	return slices.ContainsFunc(ix.started, func(x startedIndex) bool { return x.index == visitSums && x.covers(key) })
}

// HasVisits reports whether any index depends on visits.
func (ix *Indexes) HasVisits() bool {
	return slices.ContainsFunc(ix.started, func(x startedIndex) bool {
		return x.order().hasVisits() || x.index == visitSums
	})
}

// AddVisits updates the indexes for a link that gets more visits. link may be nil unless
// HasVisits is true.
func (ix *Indexes) AddVisits(key string, link *pb.Link, before visittable.Count, add *pb.Visits) {
	ix.relistVisited(key, link, before, visittable.Count{Visits: before.Visits + add.Visits, Bots: before.Bots + add.Bots})
	if ix.isSummed(key) {
		ix.sums.AddToSums(key, link, add)
	}
}

// DeleteVisits updates the indexes for a link whose visits are about to be deleted.
func (ix *Indexes) DeleteVisits(key string, link *pb.Link, before visittable.Count) {
	ix.relistVisited(key, link, before, visittable.Count{})
	if ix.isSummed(key) {
		ix.sums.MoveSums(key, link, nil)
	}
}

// Work returns how many rows of the started indexes a command may write.
func (ix *Indexes) Work(cmd *pb.Command) (rows int) {
	p := ix.published.Load()
	for _, x := range p.started {
		rows += x.mostWrites(cmd, p.mostTags)
	}
	return rows
}
