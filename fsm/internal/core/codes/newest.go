package codes

import (
	"encoding/binary"
	"math"

	"github.com/kgs-cluster/kgs/store"
)

// scanBatchesBack calls fn with the rows of a key space's batches, the newest first, until fn returns
// false. It begins at the given cursor, or at the newest batch if the cursor is "".
func (v *viewRows) scanBatchesBack(space uint32, from string, fn func(key, value []byte) bool) {
	prefix := rowPrefix(batchRows, space)
	keyOf := func(batch uint64) []byte { return binary.BigEndian.AppendUint64(rowPrefix(batchRows, space), batch) }

	upTo := keyOf(math.MaxUint64)
	if from != "" {
		upTo = append(rowPrefix(batchRows, space), from...)
	}

	// The store only scans forward, so each step is a search. No batch has the id 0.
	for {
		key, value, ok := v.Floor(store.Codes, prefix, upTo)
		if !ok || !fn(key, value) {
			return
		}
		upTo = keyOf(binary.BigEndian.Uint64(key[prefixSize:]) - 1)
	}
}
