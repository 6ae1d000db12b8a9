package linkcache

import (
	"bytes"
	"sync"
	"sync/atomic"
)

// A scan reads about 50 links in the time of one lookup. So a step at most doubles the cost of
// the misses before it.
const (
	stepRows   = 1024
	stepMisses = 16
	// A step that adds fewer than usefulRows was not worth its time, so the next one waits for
	// idleMisses.
	usefulRows = 32
	idleMisses = 512
)

// readAhead is the state of the walk through all links that fills the cache.
type readAhead struct {
	stopped atomic.Bool  // the cache is full: further rows would displace others
	misses  atomic.Int64 // since the last step; negative after a useless one

	stepping sync.Mutex
	from     []byte // where the next step starts
}

func (a *readAhead) stop() {
	if !a.stopped.Load() {
		a.stopped.Store(true)
	}
}

// pause makes the next step wait for idleMisses.
func (a *readAhead) pause() {
	a.misses.Store(stepMisses - idleMisses)
}

func (a *readAhead) resume() {
	a.misses.Store(0)
	a.stopped.Store(false)
}

// Scan calls visit with the stored rows from a key on, in order, until visit returns false. The
// row of a key whose link no longer exists is nil.
type Scan func(from []byte, visit func(key, row []byte) bool) error

// Count returns the number of existing links.
type Count func() (uint64, error)

// ReadAhead fills the cache with links that nobody has asked for yet. Call it after each cache miss for an existing
// link. Every few calls, ReadAhead loads another batch of links, and so works through all links in key order. Soon
// even the first visit to a link is a hit. That helps with links that are visited only once, such as the links in a
// mass email. A node without visitors has no misses, and so loads nothing.
//
// ReadAhead loads links only if all links fit into the cache. Otherwise too few of the loaded links would be
// visited to justify the scan.
func (c *Cache) ReadAhead(count Count, scan Scan) error {
	a := &c.ahead
	if a.stopped.Load() || a.misses.Add(1) < stepMisses || !a.stepping.TryLock() {
		return nil
	}
	defer a.stepping.Unlock()

	links, err := count()
	if err != nil || !c.canHold(links) {
		a.pause() // links may be deleted, and later misses improve the estimate
		return err
	}

	version, from := c.version.Load(), a.from
	a.from = nil // after the last link comes the first
	read, added := 0, 0
	err = scan(from, func(key, row []byte) bool {
		read++
		if read > stepRows || a.stopped.Load() || c.version.Load() != version {
			a.from = bytes.Clone(key)
			return false
		}
		if row != nil && c.Put(key, row, version) {
			added++
		}
		return true
	})
	if added < usefulRows {
		a.pause()
	} else { // the misses during this step count towards the next one
		a.misses.Store(min(a.misses.Load()-stepMisses, stepMisses))
	}

	return err
}

// canHold reports whether so many links fit, if they are as large as the cached ones on average.
func (c *Cache) canHold(links uint64) bool {
	var entries, used int64
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		entries += int64(len(s.at))
		used += s.used
		s.mu.Unlock()
	}

	bytesPerLink := used/max(entries, 1) + indexCost
	return links <= uint64(c.shardLimit()*shardCount/bytesPerLink)
}
