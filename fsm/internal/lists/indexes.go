package lists

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Sums is the table visit_sums, which Indexes builds and updates like one of its own.
type Sums interface {
	AddToSums(key string, link *pb.Link, visits *pb.Visits)
	MoveSums(key string, old, link *pb.Link) (work int)
}

// Indexes writes the table link_lists. Any goroutine may call Work, and only the applying one the other methods.
type Indexes struct {
	tx         *txn.Txn
	sums       Sums
	started    []startedIndex   // ordered by id
	tagChanges map[string]int64 // what the current entry adds to rows of tagCounts
	published  atomic.Pointer[[]index]
}

// NewIndexes returns Indexes that have yet to be loaded.
func NewIndexes(tx *txn.Txn, sums Sums) *Indexes { return &Indexes{tx: tx, sums: sums} }

// startedIndex is an index that is complete or being built.
type startedIndex struct {
	index
	build *pb.IndexBuild
}

func (x startedIndex) covers(key string) bool { return x.build.Complete || key < x.build.From }

func readStarted(db *store.DB) (started []startedIndex, err error) {
	var failed error
	err = db.Scan(store.LinkLists, []byte{0, 0}, []byte{1}, func(key, value []byte) bool {
		x := startedIndex{index(key[1]), &pb.IndexBuild{}}
		started, failed = append(started, x), proto.Unmarshal(value, x.build)
		return failed == nil
	})
	return started, cmp.Or(err, failed)
}

// Load reads which indexes exist, and how far they are built.
func (ix *Indexes) Load(db *store.DB) (err error) {
	ix.tagChanges = map[string]int64{}
	ix.started, err = readStarted(db)
	return err
}

// Publish makes the started indexes visible to Work.
func (ix *Indexes) Publish() {
	ids := make([]index, len(ix.started))
	for i, x := range ix.started {
		ids[i] = x.index
	}
	ix.published.Store(&ids)
}

// Incomplete returns the indexes whose build has started and needs more BuildIndex commands.
func Incomplete(db *store.DB) (indexes []uint32, err error) {
	started, err := readStarted(db)
	for _, x := range started {
		if !x.build.Complete {
			indexes = append(indexes, uint32(x.index))
		}
	}
	return indexes, err
}

// BuildStep limits the rows that one BuildIndex reads and writes.
const BuildStep = 4000

// Build starts an index if necessary, and adds the next links to it.
func (ix *Indexes) Build(op *pb.BuildIndex) (_ *pb.Result, err error) {
	if x := index(op.Index); !x.exists() || !ix.tx.Uses(x.since()) {
		return refusal.New(pb.Code_INVALID, "no index %d", op.Index), nil
	}
	x := ix.startIndex(index(op.Index))
	if x.build.Complete {
		return &pb.Result{}, nil
	}
	left, next := BuildStep, ""
	ix.tx.Batch.Scan(store.Links, []byte(x.build.From), nil, func(key, value []byte) bool {
		if left <= 0 {
			next = string(key)
			return false
		}
		left--
		link := &pb.Link{}
		if err = proto.Unmarshal(value, link); err == nil && link.DeletedAt == 0 {
			rows := x.rows(string(key), link, ix.visitsFor(x, string(key)))
			ix.replaceRows(x, nil, rows)
			left -= len(rows)
			if x.index == visitSums {
				left -= ix.sums.MoveSums(string(key), nil, link)
			}
			x.build.Links++
		}
		return err == nil
	})
	x.build.From, x.build.Complete = next, next == ""
	ix.tx.Put(store.LinkLists, x.buildKey(), x.build)
	return &pb.Result{}, err
}

// startIndex keeps the indexes in the order in which a restart loads them, because the order of writes enters
// the hash chain.
func (ix *Indexes) startIndex(id index) startedIndex {
	at, found := slices.BinarySearchFunc(ix.started, id, func(x startedIndex, id index) int { return cmp.Compare(x.index, id) })
	if !found {
		ix.started, ix.tx.Unpublished = slices.Insert(ix.started, at, startedIndex{id, &pb.IndexBuild{}}), true
	}
	return ix.started[at]
}

// visitsFor returns the visits of a link if the index needs them.
func (ix *Indexes) visitsFor(x startedIndex, key string) uint64 {
	if x.order() != ByVisits {
		return 0
	}
	row, _ := ix.tx.Batch.Get(store.LinkVisits, []byte(key))
	visits, err := tally.Total(row)
	if err != nil {
		ix.tx.Fail(fmt.Errorf("visits of %q: %w", key, err))
	}
	return visits
}

// Update updates the indexes for a changed link. old is nil for a new link, and link for a deleted one.
func (ix *Indexes) Update(key string, old, link *pb.Link) {
	if old != nil && ix.isSummed(key) {
		ix.sums.MoveSums(key, old, link)
	}
	for _, x := range ix.started {
		if x.covers(key) {
			var visits uint64
			if old != nil {
				visits = ix.visitsFor(x, key)
			}
			ix.replaceRows(x, x.rows(key, old, visits), x.rows(key, link, visits))
		}
	}
}

// relistVisited updates the indexes for a link whose visits have changed.
func (ix *Indexes) relistVisited(key string, link *pb.Link, before, after uint64) {
	for _, x := range ix.started {
		if x.order() == ByVisits && x.covers(key) {
			ix.replaceRows(x, x.rows(key, link, before), x.rows(key, link, after))
		}
	}
}

func (ix *Indexes) replaceRows(x startedIndex, old, rows []string) {
	for _, row := range old {
		if x.scope() == tagCounts {
			ix.tagChanges[row]--
		} else if !slices.Contains(rows, row) {
			ix.tx.Batch.Delete(store.LinkLists, []byte(row))
		}
	}
	for _, row := range rows {
		if x.scope() == tagCounts {
			ix.tagChanges[row]++
		} else if !slices.Contains(old, row) {
			ix.tx.Batch.Put(store.LinkLists, []byte(row), nil)
		}
	}
}

// WriteTagCounts writes the counts that the current entry has changed.
func (ix *Indexes) WriteTagCounts() {
	if len(ix.tagChanges) == 0 {
		return
	}
	for _, row := range slices.Sorted(maps.Keys(ix.tagChanges)) {
		if ix.tagChanges[row] == 0 {
			continue
		}
		value, _ := ix.tx.Batch.Get(store.LinkLists, []byte(row))
		count, _ := binary.Uvarint(value)
		if count += uint64(ix.tagChanges[row]); count == 0 {
			ix.tx.Batch.Delete(store.LinkLists, []byte(row))
		} else {
			ix.tx.Batch.Put(store.LinkLists, []byte(row), binary.AppendUvarint(nil, count))
		}
	}
	ix.tagChanges = map[string]int64{}
}

// isSummed reports whether the sums include a link.
func (ix *Indexes) isSummed(key string) bool {
	return slices.ContainsFunc(ix.started, func(x startedIndex) bool { return x.index == visitSums && x.covers(key) })
}

// HasVisits reports whether any index depends on visits.
func (ix *Indexes) HasVisits() bool {
	return slices.ContainsFunc(ix.started, func(x startedIndex) bool { return x.order() == ByVisits || x.index == visitSums })
}

// AddVisits updates the indexes for a link that gets more visits. link may be nil unless HasVisits is true.
func (ix *Indexes) AddVisits(key string, link *pb.Link, before uint64, add *pb.Visits) {
	ix.relistVisited(key, link, before, before+add.Visits)
	if ix.isSummed(key) {
		ix.sums.AddToSums(key, link, add)
	}
}

// DeleteVisits updates the indexes for a link whose visits are about to be deleted.
func (ix *Indexes) DeleteVisits(key string, link *pb.Link, before uint64) {
	ix.relistVisited(key, link, before, 0)
	if ix.isSummed(key) {
		ix.sums.MoveSums(key, link, nil)
	}
}

// Work returns how many rows of the started indexes a command may write.
func (ix *Indexes) Work(cmd *pb.Command) (rows int) {
	for _, x := range *ix.published.Load() {
		rows += x.mostWrites(cmd)
	}
	return rows
}
