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

func (a *readAhead) resume() {
	a.misses.Store(0)
	a.stopped.Store(false)
}

// Scan calls visit with the stored rows from a key on, in order, until visit returns false. The
// row of a key whose link no longer exists is nil.
type Scan func(from []byte, visit func(key, row []byte) bool) error

// ReadAhead counts a miss of an existing link. While the cache has room, every few misses load
// the next links in the order of their keys. So links that are followed only once, like those
// of a mailing, are soon hits as well, and a node without visitors loads nothing.
func (c *Cache) ReadAhead(scan Scan) error {
	a := &c.ahead
	if a.stopped.Load() || a.misses.Add(1) < stepMisses || !a.stepping.TryLock() {
		return nil
	}
	defer a.stepping.Unlock()

	version, from := c.version.Load(), a.from
	a.from = nil // after the last link comes the first
	read, added := 0, 0
	err := scan(from, func(key, row []byte) bool {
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
		a.misses.Store(stepMisses - idleMisses)
	} else { // the misses during this step count towards the next one
		a.misses.Store(min(a.misses.Load()-stepMisses, stepMisses))
	}

	return err
}
