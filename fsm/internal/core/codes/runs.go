package codes

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// run is a range of positions that one batch has issued. Its row never changes, so it can be cached.
type run struct {
	tier uint32 // the id of the tier
	keyspace.Run
	batch uint64
	// hasRow has one bit per position, which is set if the code has a row. It is nil unless
	// this process has applied the batch.
	hasRow []uint64
}

func (r run) has(id codeID) bool { return r.tier == id.tier && r.Contains(id.pos) }

// mayHaveRow reports whether the store may have a row for the voucher code at pos. A code has no row until it
// is first redeemed or otherwise changed, so a false result saves the first redemption a lookup. The answer
// comes from an in-memory bitmap. If r has no bitmap, the answer is always true.
func (r run) mayHaveRow(pos uint64) bool {
	bit := pos - r.From
	return r.hasRow == nil || r.hasRow[bit/64]&(1<<(bit%64)) != 0
}

// noteRow records that the code at a position of the run has a row now, so that mayHaveRow no
// longer rules it out. The copies of a run share the bitmap, so this also updates the cache.
func (r run) noteRow(pos uint64) {
	if r.hasRow != nil {
		bit := pos - r.From
		r.hasRow[bit/64] |= 1 << (bit % 64)
	}
}

// Limits of runCache.
const (
	maxCachedRuns  = 4096
	maxBitmapWords = 1 << 20 // 8 MiB, for 67 million codes
)

// runCache saves the two lookups that would dominate a redemption: of the code's run, and of
// its row. It may differ between replicas.
type runCache struct {
	runs  []run // sorted by tier and first position
	words int   // the total size of their bitmaps
}

// after returns the index of the first run that starts after a code.
func (c *runCache) after(id codeID) int {
	// The -1 makes a run that starts at the code compare as smaller, so the search passes it.
	at, _ := slices.BinarySearchFunc(c.runs, id, func(r run, id codeID) int {
		return cmp.Or(cmp.Compare(r.tier, id.tier), cmp.Compare(r.From, id.pos), -1)
	})
	return at
}

// find returns the cached run that contains a code, if there is one.
func (c *runCache) find(id codeID) (_ run, ok bool) {
	if at := c.after(id); at > 0 && c.runs[at-1].has(id) {
		return c.runs[at-1], true
	}
	return run{}, false
}

// add adds a run that is not cached yet. If the cache is full, it is emptied first.
// That only costs lookups: the ledger reads a missing run from the store again, without a bitmap.
func (c *runCache) add(r run) {
	if len(c.runs) == maxCachedRuns || c.words+len(r.hasRow) > maxBitmapWords {
		*c = runCache{}
	}
	c.runs = slices.Insert(c.runs, c.after(codeID{tier: r.tier, pos: r.From}), r)
	c.words += len(r.hasRow)
}
