package store

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// keyHashes are the hashes of the keys in a batch without an index. Most batches never need
// them, so a lookup catches up with the writes.
type keyHashes struct {
	seen map[uint64]struct{}
	read int // bytes of the batch, after its header
}

// mayHave reports false if the batch has not written the key. The batch must only grow between
// calls.
func (h *keyHashes) mayHave(b pebbleBatch, key []byte) bool {
	if h.seen == nil {
		h.seen = make(map[uint64]struct{}, b.Count())
	}

	all := b.Reader()
	for r := all[h.read:]; len(r) > 0; {
		_, written, _, _, err := r.Next()
		if err != nil {
			return true
		}
		h.seen[xxhash.Sum64(written)] = struct{}{}
	}

	h.read = len(all)
	_, ok := h.seen[xxhash.Sum64(key)]
	return ok
}

const (
	sortFrom = 64 // minimum number of writes that are worth sorting

	// The sort compares words. Each has some bytes of a key, followed by the number of the write.
	sortKeyBytes  = 5
	sortIndexBits = 64 - 8*sortKeyBytes
	sortIndexMask = 1<<sortIndexBits - 1
)

// rowWrite is a Set or a Delete.
type rowWrite struct {
	key, value []byte
	deletes    bool
}

// merge collects all writes of the Batch in one Pebble batch: it appends the writes of b.pb to those of b.added.
//
// If there are many writes, merge also sorts them by key, which speeds up the commit. Pebble inserts the writes into a
// skip list (the memtable). With sorted keys, each insert continues where the previous insert ended, and takes half as
// long as a new search of the list.
func (b *Batch) merge() error {
	count := int(b.added.Count() + b.pb.Count())
	if count < sortFrom || count > sortIndexMask || b.cleared { // a Clear must keep its place among the writes
		return asBatch(b.added).Apply(asBatch(b.pb), nil)
	}

	writes, order := make([]rowWrite, 0, count), make([]uint64, count)
	for _, r := range [...]batchrepr.Reader{b.added.Reader(), b.pb.Reader()} {
		for len(r) > 0 {
			kind, key, value, _, err := r.Next()
			if err != nil {
				return err
			}
			order[len(writes)] = uint64(len(writes))
			writes = append(writes, rowWrite{key, value, kind == pebble.InternalKeyKindDelete})
		}
	}

	sortWrites(writes, order, 0)
	sorted := asDB(b.s.pdb).NewBatchWithSize(b.added.Len() + b.pb.Len())
	for _, word := range order {
		var err error
		if w := writes[word&sortIndexMask]; w.deletes {
			err = sorted.Delete(w.key, nil)
		} else {
			err = sorted.Set(w.key, w.value, nil)
		}
		if err != nil {
			return err
		}
	}

	_ = b.added.Close()
	b.added = sorted
	return nil
}

// sortWrites sorts the words of writes whose keys are equal up to an offset. The words must be
// in the order of their writes, and those of equal keys stay in it.
func sortWrites(writes []rowWrite, order []uint64, offset int) {
	longer := false
	for i, word := range order {
		key := writes[word&sortIndexMask].key
		var part [8]byte
		copy(part[:], key[min(offset, len(key)):])
		order[i] = binary.BigEndian.Uint64(part[:])&^sortIndexMask | word&sortIndexMask
		longer = longer || len(key) > offset+sortKeyBytes
	}

	slices.Sort(order)
	for from, to := 0, 1; longer && from < len(order); from, to = to, to+1 {
		for to < len(order) && order[to]>>sortIndexBits == order[from]>>sortIndexBits {
			to++
		}
		if to-from > 1 && offset < maxSortedBytes {
			sortWrites(writes, order[from:to], offset+sortKeyBytes)
		}
	}
}

// maxSortedBytes is how much of a key counts. The order affects only the speed.
const maxSortedBytes = 100
