package lists

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// builder has links without indexes, as after an upgrade. All have the tag "a".
type builder struct {
	*txntest.Log
	indexes *Indexes
}

const (
	builtLinks = 3000
	countOfA   = "\x38a" // the row of tagCounts|revised
)

func newBuilder(t *testing.T) builder {
	log := txntest.New(t)
	log.Apply(func() {
		for i := range builtLinks {
			log.Tx.Put(store.Links, fmt.Append(nil, "k", i), &pb.Link{Url: "u", Tags: []string{"a"}})
		}
		log.Tx.State.Links = builtLinks
	})

	indexes := NewIndexes(&log.Tx, visittable.New(&log.Tx))
	log.Check(indexes.Load(log.DB))
	return builder{log, indexes}
}

// step reports whether the build needs further steps.
func (b builder) step() bool {
	b.Apply(func() {
		b.indexes.Build(&pb.BuildIndex{Index: uint32(newest)})
		b.indexes.WriteTagCounts()
	})
	return !isComplete(b.indexes.started, newest)
}

func (b builder) finish() {
	for b.step() {
	}
}

func (b builder) count() uint64 {
	value, _, err := b.DB.Get(store.LinkLists, []byte(countOfA))
	b.Check(err)
	count, _ := binary.Uvarint(value)
	return count
}

// addToStoredCount changes the row without the knowledge of the indexes. So the final count shows whether they read it.
func (b builder) addToStoredCount(n uint64) {
	value := binary.AppendUvarint(nil, b.count()+n)
	b.Apply(func() { b.Tx.Batch.Put(store.LinkLists, []byte(countOfA), value) })
}

func TestABuildStopsReadingACount(t *testing.T) {
	b := newBuilder(t)
	b.step()
	b.addToStoredCount(7)
	b.step()
	b.step()

	txntest.Equal(t, b.step(), true)
	txntest.Equal(t, b.count(), b.indexes.started[0].build.Links)
}

func TestCountsAreReadAgainAfterTheStateIsReplaced(t *testing.T) {
	b := newBuilder(t)
	b.step()
	b.step()
	b.addToStoredCount(7)
	b.Check(b.indexes.Load(b.DB))

	b.finish()
	txntest.Equal(t, b.count(), builtLinks+7)
}

func TestCachedCountsFollowChanges(t *testing.T) {
	b := newBuilder(t)
	b.step()
	b.step()
	b.Apply(func() {
		b.indexes.Update("added", nil, &pb.Link{Url: "u", Tags: []string{"a"}})
		b.indexes.WriteTagCounts()
	})

	b.finish()
	txntest.Equal(t, b.count(), builtLinks+1)
}

func TestFewCountsAreKeptAfterABuild(t *testing.T) {
	b := newBuilder(t)
	add := func(links int) {
		b.Apply(func() {
			for i := range links {
				b.indexes.Update(fmt.Sprint("added", links, i), nil, &pb.Link{Url: "u", Tags: []string{"a", fmt.Sprint(i)}})
			}
			b.indexes.WriteTagCounts()
		})
	}
	b.finish()

	add(1)
	txntest.Equal(t, b.indexes.counts[countOfA], builtLinks+1)

	add(maxKeptCounts)
	txntest.Equal(t, len(b.indexes.counts), 0)

	add(2)
	txntest.Equal(t, b.count(), builtLinks+maxKeptCounts+3)
}

// A cached count of a deleted row would make this replica differ from one that has restarted.
func TestADroppedIndexLeavesNoCounts(t *testing.T) {
	b := newBuilder(t)
	b.finish()
	for !isComplete(b.indexes.started, visitSums) {
		b.Apply(func() { b.indexes.Build(&pb.BuildIndex{Index: uint32(visitSums)}) })
	}

	// The index of an earlier release, as it is after an upgrade.
	replaced := string([]byte{byte(tagCounts)}) + "a"
	b.Apply(func() {
		old := b.indexes.start(tagCounts)
		for !old.build.Complete {
			b.indexes.advance([]startedIndex{old})
		}
		b.indexes.WriteTagCounts()
	})
	txntest.Equal(t, b.indexes.counts[replaced], builtLinks)

	// The entry that drops the index has changed the count before.
	b.Apply(func() {
		b.indexes.Update("added", nil, &pb.Link{Url: "u", Tags: []string{"a"}})
		b.indexes.Build(&pb.BuildIndex{Index: uint32(tagCounts)})
		b.indexes.WriteTagCounts()
	})

	_, isStored, err := b.DB.Get(store.LinkLists, []byte(replaced))
	b.Check(err)
	txntest.Equal(t, isStored, false)
	txntest.Equal(t, b.indexes.counts[replaced], 0)
	txntest.Equal(t, b.count(), builtLinks+1)
}

// A replica that has restarted has no cache. Its writes must be the same, or the hash chains would differ.
func TestTheCacheDoesNotChangeTheWrites(t *testing.T) {
	link := &pb.Link{Url: "u", Tags: []string{"a", "b"}}
	running, restarting := newBuilder(t), newBuilder(t)

	// The count of the tag "b" appears, vanishes and returns.
	changes := [][2]*pb.Link{{nil, link}, {link, nil}, {nil, link}, {link, nil}}
	for entry, steps := range []int{1, 1, 0, 16} {
		restarting.Check(restarting.indexes.Load(restarting.DB))
		for _, b := range []builder{running, restarting} {
			b.Apply(func() {
				for range steps {
					b.indexes.Build(&pb.BuildIndex{Index: uint32(newest)})
				}
				b.indexes.Update("added", changes[entry][0], changes[entry][1])
				b.indexes.WriteTagCounts()
			})
		}
		txntest.Equal(t, running.DB.Applied(), restarting.DB.Applied())
	}

	txntest.Equal(t, running.count(), builtLinks)
}

func TestAFullCountCacheStillFollowsChanges(t *testing.T) {
	cache := countCache{}
	for i := range maxCachedCounts + 10 {
		cache.set(fmt.Sprint(i), 1)
	}
	cache.set("0", 2)

	txntest.Equal(t, len(cache), maxCachedCounts)
	txntest.Equal(t, cache["0"], 2)
}

func TestVisitScanner(t *testing.T) {
	const links = 6 * readAhead
	key := func(i int) string { return fmt.Sprintf("k%04d", i) }

	for _, visitedEvery := range []int{1, 2, 3, 100, 2 * links} {
		want := func(i int) visittable.Count {
			if (i+1)%visitedEvery != 0 {
				return visittable.Count{}
			}
			return visittable.Count{Visits: uint64(i + 2), Bots: 1}
		}

		log := txntest.New(t)
		log.Apply(func() {
			for i := range links {
				if count := want(i); count.Visits > 0 {
					log.Tx.Put(store.LinkVisits, []byte(key(i)), &pb.Visits{Visits: count.Visits, Bots: count.Bots})
				}
			}

			// A build does not ask for deleted links, or for the rows of unknown keys.
			for _, askedEvery := range []int{1, 5, readAhead + 1} {
				scanner := visitScanner{tx: &log.Tx}
				for i := 0; i < links; i += askedEvery {
					scanner.visits(key(i)) // before version 12, lists and sums both ask
					got, hasRow := scanner.visits(key(i))
					if got != want(i) {
						t.Fatalf("one in %d is visited, one in %d is asked for: visits(%s) = %v, want %v",
							visitedEvery, askedEvery, key(i), got, want(i))
					}
					txntest.Equal(t, hasRow, got.Visits > 0)
				}
			}
		})
	}
}
