package linkcache

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// table is a store in which the links 0 to links-1 have the same row.
type table struct {
	links     int
	row       []byte
	scanned   int
	uncounted int    // links that count leaves out, so that the cache underestimates their size
	onRow     func() // may be nil
}

func keyOf(link int) string { return fmt.Sprintf("%06d", link) }

func (tb *table) count() (uint64, error) { return uint64(tb.links - tb.uncounted), nil }

func (tb *table) scan(from []byte, visit func(key, row []byte) bool) error {
	for link, _ := strconv.Atoi(string(from)); link < tb.links; link++ { // 0 for the first step
		if tb.scanned++; tb.onRow != nil {
			tb.onRow()
		}
		if !visit([]byte(keyOf(link)), tb.row) {
			break
		}
	}
	return nil
}

// follow reads a link as the machine does.
func (tb *table) follow(t *testing.T, c *Cache, link int) {
	if ok, version, _ := c.Get(keyOf(link), &pb.Link{}); !ok {
		c.Put([]byte(keyOf(link)), tb.row, version)
		check.NoError(t, c.ReadAhead(tb.count, tb.scan))
	}
}

// mail follows each link once, in random order, and returns the number of misses.
func (tb *table) mail(t *testing.T, c *Cache) int {
	before := c.Stats().Misses
	for _, link := range rand.Perm(tb.links) {
		tb.follow(t, c, link)
	}
	return int(c.Stats().Misses - before)
}

func TestLinksThatAreFollowedOnceAreHits(t *testing.T) {
	c, tb := &Cache{}, &table{links: 20_000, row: rowOf(t, 60, 1)}
	if misses := tb.mail(t, c); misses > tb.links/50 {
		t.Errorf("%d misses for %d links", misses, tb.links)
	}
}

func TestReadAheadOnlyIfTheLinksFit(t *testing.T) {
	for _, test := range []struct {
		links, urlBytes int
		fit             bool
	}{
		{300_000, 60, true},
		{400_000, 60, false},
		{30_000, 1000, true},
		{35_000, 1000, false},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			c, tb := &Cache{}, &table{links: test.links, row: rowOf(t, test.urlBytes, 1)}
			for link := range 2 * idleMisses {
				tb.follow(t, c, link)
			}
			check.Equal(t, tb.scanned > 0, test.fit)
		})
	}
}

func TestReadAheadBeginsOnceEnoughLinksAreDeleted(t *testing.T) {
	c, tb := &Cache{}, &table{links: 900_000, row: rowOf(t, 60, 1)}
	for link := range stepMisses {
		tb.follow(t, c, link)
	}

	tb.links = 2000
	tb.mail(t, c)
	check.NotEqual(t, tb.scanned, 0)
}

// A full cache reads no further, until a restore has emptied it.
func TestReadAheadStopsAtTheLimit(t *testing.T) {
	const limit = 4 * chunkSize * shardCount
	c, tb := &Cache{}, &table{links: 10_000, uncounted: 9000, row: rowOf(t, 1000, 1)}
	c.SetLimit(limit)
	for range 2 {
		tb.scanned = 0
		tb.mail(t, c)
		if tb.scanned == 0 || tb.scanned > limit/1000 {
			t.Errorf("%d rows were scanned for a cache that holds %d; want 1 to %v",
				tb.scanned, limit/1000, limit/1000)
		}
		c.ForgetAll()
		c.Settle()
	}
}

// Misses of a link that changes all the time do not keep the cache scanning links that it has.
func TestReadAheadPausesWhenItFindsNothing(t *testing.T) {
	c, tb := &Cache{}, &table{links: 2000, row: rowOf(t, 60, 1)}
	tb.mail(t, c)
	tb.scanned = 0
	const visits = 5000
	for range visits {
		c.Forget(keyOf(0))
		c.Settle()
		tb.follow(t, c, 0)
	}
	if tb.scanned > 3*visits {
		t.Errorf("%d rows were scanned for %d misses; want tb.scanned <= %v",
			tb.scanned, visits, 3*visits)
	}
}

// A scan sees the rows as they were at its start, so it must add none after a change.
func TestReadAheadAddsNoOldRow(t *testing.T) {
	c, tb := &Cache{}, &table{links: 200, row: rowOf(t, 60, 1)}
	tb.onRow = func() {
		if tb.scanned == 50 {
			c.Forget(keyOf(100))
			c.Settle()
		}
	}
	for link := range stepMisses {
		tb.follow(t, c, link)
	}
	if !has(c, keyOf(40)) || has(c, keyOf(100)) {
		t.Errorf("cached before the change: %v; the changed link: %v; want true and false",
			has(c, keyOf(40)), has(c, keyOf(100)))
	}
}
