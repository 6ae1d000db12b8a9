// Package linkcache keeps the rows of recently read links in memory, for redirects. It touches no table.
package linkcache

import (
	"encoding/binary"
	"hash/maphash"
	"math"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Cache holds the encoded rows of recently read links. A hit takes a tenth of the time of a lookup
// in the store. The size of the cache is limited in bytes, and its rows contain no pointers for the
// garbage collector to follow.
//
// The cache never serves a row that differs from the store. The applying goroutine ensures this: before it
// changes a row in the store it calls Forget or ForgetAll, and once the change is visible it calls Settle.
// In between, Put accepts nothing. A reader that misses gets the cache's version before it reads the store;
// Put ignores its row if the version has changed since, because the row may have changed as well. So a hit
// is never older than what another reader has found in the store, and after a change has been acknowledged
// no reader sees the old row.
//
// The cache only holds rows of existing links. Creating a link therefore needs no call of
// Forget: there was no row before.
type Cache struct {
	version atomic.Uint64 // odd while links change
	shards  [shardCount]shard
}

const (
	shardCount     = 64
	generationSize = 256 << 10 // size of the rows of one generation; each shard has two
	maxRow         = 16 << 10
	rowHeader      = 1 + 2 // the lengths of key and row
)

// shard has two generations. New rows go into the young one, and a hit in the old one copies the row to
// the young one. When the young generation is full it becomes the old one, and rows that were not read in
// the meantime are dropped.
type shard struct {
	mu           sync.Mutex
	young, old   generation
	hits, misses uint64
}

// generation stores rows in one block of memory, each as key and value with their lengths, and finds them by
// the hash of the key. If two keys have the same hash, it finds the later one.
type generation struct {
	at   map[uint64]uint32
	rows []byte
}

var seed = maphash.MakeSeed()

func (c *Cache) shardOf(key string) (*shard, uint64) {
	hash := maphash.String(seed, key)
	return &c.shards[hash%shardCount], hash
}

// Get decodes the cached row of a key into link and reports whether there was one. If not, the caller passes
// version to Put after reading the row from the store.
func (c *Cache) Get(key string, link *pb.Link) (ok bool, version uint64, err error) {
	s, hash := c.shardOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	row, ok := s.young.find(hash, key)
	if !ok {
		if row, ok = s.old.find(hash, key); !ok {
			s.misses++
			return false, c.version.Load(), nil
		}
		if s.young.hasRoom(key, row) { // otherwise put would overwrite the old generation, which contains row
			s.young.put(hash, key, row)
		}
	}
	s.hits++
	return true, 0, proto.Unmarshal(row, link)
}

// Lookups returns the number of hits and misses.
func (c *Cache) Lookups() (hits, misses uint64) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		hits, misses = hits+s.hits, misses+s.misses
		s.mu.Unlock()
	}
	return hits, misses
}

// Put adds a row that was read from the store after Get returned version.
func (c *Cache) Put(key string, row []byte, version uint64) {
	if len(key) > math.MaxUint8 || len(row) > maxRow {
		return
	}
	s, hash := c.shardOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	// Check under mu: Forget changes the version first and then takes mu.
	if version%2 == 0 && c.version.Load() == version {
		s.put(hash, key, row)
	}
}

// Forget drops a key whose row is about to change. Only the applying goroutine may call it.
func (c *Cache) Forget(key string) {
	c.change()
	s, hash := c.shardOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.young.at, hash)
	delete(s.old.at, hash)
}

// ForgetAll drops all keys. Only the applying goroutine may call it.
func (c *Cache) ForgetAll() {
	c.change()
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		s.young, s.old = generation{}, generation{}
		s.mu.Unlock()
	}
}

func (c *Cache) change() {
	if c.version.Load()%2 == 0 {
		c.version.Add(1)
	}
}

// Settle allows Put again, because the changes are now visible in the store. Only the
// applying goroutine may call it.
func (c *Cache) Settle() {
	if c.version.Load()%2 == 1 {
		c.version.Add(1)
	}
}

func (s *shard) put(hash uint64, key string, row []byte) {
	if !s.young.hasRoom(key, row) {
		s.young, s.old = s.old, s.young
		s.young.rows = s.young.rows[:0]
		clear(s.young.at)
	}
	if s.young.at == nil {
		s.young.at = map[uint64]uint32{}
	}
	s.young.put(hash, key, row)
}

func (g *generation) hasRoom(key string, row []byte) bool {
	return len(g.rows)+rowHeader+len(key)+len(row) <= generationSize
}

func (g *generation) put(hash uint64, key string, row []byte) {
	g.at[hash] = uint32(len(g.rows))
	g.rows = append(g.rows, byte(len(key)))
	g.rows = binary.LittleEndian.AppendUint16(g.rows, uint16(len(row)))
	g.rows = append(append(g.rows, key...), row...)
}

func (g *generation) find(hash uint64, key string) (row []byte, ok bool) {
	at, ok := g.at[hash]
	if !ok {
		return nil, false
	}
	p := g.rows[at:]
	keyLen, rowLen := int(p[0]), int(binary.LittleEndian.Uint16(p[1:]))
	if p = p[rowHeader:]; string(p[:keyLen]) != key {
		return nil, false
	}
	return p[keyLen : keyLen+rowLen], true
}
