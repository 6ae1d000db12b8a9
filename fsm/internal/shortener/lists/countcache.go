package lists

import (
	"encoding/binary"

	"github.com/kgs-cluster/kgs/store"
)

// The limits of a countCache. Each tag has one count for all links, and one in each domain.
const (
	maxCachedCounts = 1 << 15 // during a build; a few MiB
	maxKeptCounts   = 1 << 12 // at other times; a few hundred KiB
)

// countCache has copies of rows of tagCounts. Each step of a build, and each entry of an import,
// changes the counts of nearly the same tags, and would read them again.
type countCache map[string]uint64

// get returns a count, or 0 if it has no row.
func (c countCache) get(batch *store.Batch, row string) uint64 {
	if count, ok := c[row]; ok {
		return count
	}
	value, _ := batch.Get(store.LinkLists, []byte(row))
	count, _ := binary.Uvarint(value)
	return count
}

// set must be called for each change of a count. A full cache keeps the rows that it has,
// because frequent tags tend to come first.
func (c countCache) set(row string, count uint64) {
	_, isCached := c[row]
	if isCached || len(c) < maxCachedCounts {
		c[row] = count
	}
}
