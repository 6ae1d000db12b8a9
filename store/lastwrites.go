package store

import (
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// lastWrites is a hash table of fixed size that remembers roughly when each key was last written. The method note
// records a write. The method bound returns an upper bound on the log index of a key's last write. One goroutine may
// call note while others call bound.
//
// A key's hash selects a bucket. The bucket does not store the key, only a tag: 16 more bits of the hash. A bucket has
// seven slots, each with a tag and the log index of its last write. When an eighth tag is written, the oldest tag is
// evicted. The log index of the evicted tag becomes the bound for all keys of the bucket that have no slot.
//
// For example, eight keys of one bucket are written at the indexes 1 to 8. The last seven have slots, so their
// bounds are exact. Any other key of the bucket gets the bound 1, even if it was never written.
//
// Keys with the same bucket and tag share a slot. That is safe, because the slot has the later of their writes.
type lastWrites []writeBucket

// writeBucket has the size of a CPU cache line.
type writeBucket struct {
	slots  [7]atomic.Uint64 // a log index in the high 48 bits, and a tag in the low 16
	others atomic.Uint64    // the highest log index that has lost its slot
}

const tagBits = 16

func (w lastWrites) bucketOf(key []byte) (bucket *writeBucket, tag uint16) {
	hash := xxhash.Sum64(key)
	return &w[(hash>>tagBits)%uint64(len(w))], uint16(hash)
}

// note records that a key is written at a log index.
func (w lastWrites) note(key []byte, index uint64) {
	bucket, tag := w.bucketOf(key)
	bucket.slotFor(tag).Store(index<<tagBits | uint64(tag))
}

// slotFor returns the slot of a tag. If the tag has none, slotFor frees the slot with the oldest write.
func (b *writeBucket) slotFor(tag uint16) *atomic.Uint64 {
	oldest := &b.slots[0]
	for i := range b.slots {
		write := b.slots[i].Load()
		if uint16(write) == tag {
			return &b.slots[i]
		}
		if write < oldest.Load() {
			oldest = &b.slots[i]
		}
	}

	// This must precede the overwriting of the slot: a concurrent bound that misses the slot then reads others.
	if index := oldest.Load() >> tagBits; index > b.others.Load() {
		b.others.Store(index)
	}
	return oldest
}

// bound returns a log index after which the key has not been written.
func (w lastWrites) bound(key []byte) uint64 {
	bucket, tag := w.bucketOf(key)
	for i := range bucket.slots {
		if write := bucket.slots[i].Load(); uint16(write) == tag {
			return write >> tagBits
		}
	}
	return bucket.others.Load()
}
