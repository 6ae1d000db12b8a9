package linkcache

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"sync"
)

const (
	chunkSize = 32 << 10
	maxShard  = math.MaxUint32 // bytes that a position can address
	indexCost = 20             // bytes per row in a map that has just grown
)

// shard is the part of the cache under one lock.
type shard struct {
	mu sync.Mutex
	rows
	hits, misses uint64
}

// rows stores the entries of one cache shard in chunks of bytes, and finds an entry by the hash of its key.
// If two keys have the same hash, the newer entry replaces the older.
//
// Eviction uses the CLOCK algorithm: when there is no room, the clock hand moves to the next chunk, and
// evicts the entries there that nobody has read since the hand last passed.
type rows struct {
	at     map[uint32]uint32 // by hash: chunk*chunkSize + offset
	chunks [][]byte
	head   int   // the chunk that gets new entries
	hand   int   // the chunk to sweep next
	used   int64 // bytes of the entries in at
}

// entry starts with a flag that says whether it was read, and the lengths of the key and the
// row that follow.
type entry []byte

const entryHeader = 1 + 1 + 2

func (e entry) wasRead() bool { return e[0] != 0 }
func (e entry) keyEnd() int   { return entryHeader + int(e[1]) }
func (e entry) size() int     { return e.keyEnd() + int(binary.LittleEndian.Uint16(e[2:])) }
func (e entry) key() []byte   { return e[entryHeader:e.keyEnd()] }
func (e entry) row() []byte   { return e[e.keyEnd():e.size()] }

func (e entry) setRead(read bool) {
	e[0] = 0
	if read {
		e[0] = 1
	}
}

func position(chunk, offset int) uint32 { return uint32(chunk)*chunkSize + uint32(offset) }

// find returns the entry with this hash, or nil.
func (r *rows) find(id uint32) entry {
	at, ok := r.at[id]
	if !ok {
		return nil
	}
	return r.chunks[at/chunkSize][at%chunkSize:]
}

// drop removes the entry with this hash, if there is one. The next sweep of its chunk frees the
// space.
func (r *rows) drop(id uint32) {
	if e := r.find(id); e != nil {
		r.used -= int64(e.size())
		delete(r.at, id)
	}
}

func (r *rows) size() int64 { return int64(len(r.chunks))*chunkSize + int64(len(r.at))*indexCost }

func (r *rows) isFull(limit int64) bool { return len(r.chunks) > 0 && r.size()+chunkSize > limit }

// put adds an entry, unless the key has one or a sweep of one chunk makes no room. So it never
// takes long.
func (r *rows) put(id uint32, key, row []byte, limit int64) (added bool) {
	if e := r.find(id); e != nil {
		if bytes.Equal(e.key(), key) {
			return false
		}
		r.drop(id)
	}

	size := entryHeader + len(key) + len(row)
	if !r.fits(size) {
		r.makeRoom(limit)
		if !r.fits(size) {
			return false
		}
	}

	chunk := r.chunks[r.head]
	r.at[id] = position(r.head, len(chunk))
	r.used += int64(size)
	chunk = binary.LittleEndian.AppendUint16(append(chunk, 0, byte(len(key))), uint16(len(row)))
	r.chunks[r.head] = append(append(chunk, key...), row...)
	return true
}

func (r *rows) fits(size int) bool {
	return len(r.chunks) > 0 && len(r.chunks[r.head])+size <= chunkSize
}

// makeRoom finds space for new cache entries, and points r.head at the chunk that has the space. Normally, it
// allocates a new chunk. If the shard is at its size limit, it evicts entries from an existing chunk instead.
//
// An outdated entry takes up space until its chunk is compacted. So if less than half of the allocated space holds
// live entries, makeRoom just compacts an existing chunk, and evicts nothing. Without this rule, a single link that
// changes all the time would fill the cache with its outdated copies.
func (r *rows) makeRoom(limit int64) {
	sparse := r.used < int64(len(r.chunks))*chunkSize/2
	switch {
	case len(r.chunks) == 0:
		r.at, r.chunks = map[uint32]uint32{}, [][]byte{nil} // the first chunk grows with its entries
	case sparse || r.isFull(limit):
		r.head, r.hand = r.hand, (r.hand+1)%len(r.chunks)
		r.sweep(r.head, !sparse)
	default:
		r.head, r.chunks = len(r.chunks), append(r.chunks, make([]byte, 0, chunkSize))
	}
}

// sweep moves the entries of a chunk together. If evict is true, it only keeps those that were
// read.
func (r *rows) sweep(n int, evict bool) {
	chunk := r.chunks[n]
	kept := chunk[:0]
	for offset := 0; offset < len(chunk); {
		e := entry(chunk[offset:])
		id, size := idOf(maphash.Bytes(seed, e.key())), e.size()
		switch at, ok := r.at[id]; {
		case !ok || at != position(n, offset): // it was dropped
		case evict && !e.wasRead():
			r.drop(id)
		default:
			e.setRead(e.wasRead() && !evict)
			r.at[id] = position(n, len(kept))
			kept = append(kept, e[:size]...)
		}
		offset += size
	}

	r.chunks[n] = kept
}
