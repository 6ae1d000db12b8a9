// Package linkcache keeps the rows of links in memory, for redirects. It touches no table.
package linkcache

import (
	"cmp"
	"hash/maphash"
	"math"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Cache holds the encoded rows of links. A hit takes a tenth of the time of a lookup in the store. The cache
// takes memory as rows arrive, up to its limit. Its rows contain no pointers, so they cost the garbage
// collector no time. The zero value is ready to use.
//
// The cache never serves a row that differs from the store. Two rules ensure this:
//
//   - The goroutine that applies log entries calls Forget or ForgetAll before it changes a row in the store,
//     and Settle once the change is visible. In between, Put accepts nothing.
//   - After a miss, a reader gets the cache's version, reads the row from the store, and passes both to Put.
//     If the version has changed meanwhile, the row may be outdated, and Put ignores it.
//
// So a hit is never older than what another reader has found in the store, and no reader sees the old row
// after a change has been acknowledged.
//
// The cache holds only rows of existing links. Creating a link therefore needs no call of Forget.
type Cache struct {
	version atomic.Uint64 // odd while links change
	limit   atomic.Int64  // bytes; 0: defaultLimit
	ahead   readAhead
	shards  [shardCount]shard
}

const (
	defaultLimit = 32 << 20
	shardCount   = 64
	maxRow       = 16 << 10
)

var seed = maphash.MakeSeed()

// shardOf returns the shard of a key's hash, and the part of the hash that identifies the key
// there.
func (c *Cache) shardOf(hash uint64) (*shard, uint32) {
	return &c.shards[hash%shardCount], idOf(hash)
}

func idOf(hash uint64) uint32 { return uint32(hash >> 32) }

// SetLimit sets the size in bytes up to which the cache grows; 0 means 32 MiB. It frees no memory.
func (c *Cache) SetLimit(bytes int64) { c.limit.Store(bytes) }

func (c *Cache) shardLimit() int64 {
	return min(cmp.Or(c.limit.Load(), defaultLimit)/shardCount, maxShard)
}

// Get decodes the cached row of a key into the empty link and reports whether there was one. If
// not, the caller passes version to Put after reading the row from the store.
func (c *Cache) Get(key string, link *pb.Link) (ok bool, version uint64, err error) {
	s, id := c.shardOf(maphash.String(seed, key))
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.find(id)
	if e == nil || string(e.key()) != key {
		s.misses++
		return false, c.version.Load(), nil
	}
	s.hits++
	e.setRead(true)
	return true, 0, codec.DecodeLink(e.row(), link)
}

// Stats describes a Cache.
type Stats struct {
	Hits, Misses uint64
	Bytes        int64
}

// Stats returns the lookups so far, and the current size.
func (c *Cache) Stats() (stats Stats) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		stats = Stats{stats.Hits + s.hits, stats.Misses + s.misses, stats.Bytes + s.size()}
		s.mu.Unlock()
	}
	return stats
}

// Put offers a row that was read from the store after Get returned version. It reports whether
// the row was added.
func (c *Cache) Put(key, row []byte, version uint64) bool {
	if len(key) > math.MaxUint8 || len(row) > maxRow {
		return false
	}

	s, id := c.shardOf(maphash.Bytes(seed, key))
	s.mu.Lock()
	defer s.mu.Unlock()

	// Check under mu: Forget changes the version first and then takes mu.
	if version%2 == 1 || c.version.Load() != version {
		return false
	}

	limit := c.shardLimit()
	if s.isFull(limit) {
		c.ahead.stop()
	}
	return s.put(id, key, row, limit)
}

// Forget drops a key whose row is about to change. Only the applying goroutine may call it.
func (c *Cache) Forget(key string) {
	c.change()
	s, id := c.shardOf(maphash.String(seed, key))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(id)
}

// ForgetAll drops all keys. Only the applying goroutine may call it.
func (c *Cache) ForgetAll() {
	c.change()
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		s.rows = rows{}
		s.mu.Unlock()
	}
	c.ahead.resume()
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
