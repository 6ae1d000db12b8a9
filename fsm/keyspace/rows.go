package keyspace

// Rows is the ordered storage of one table: disjoint, non-empty runs, each with a value,
// ordered by From. The caller implements it.
//
// Each call must cost O(log rows) and see the writes before it, so the batch of a store must be
// readable. Calls are never concurrent. There are no error results, because a replica that
// cannot read its own state cannot continue: if the storage fails, the implementation records
// the first error and returns false from then on, and its owner discards the batch.
type Rows[V any] interface {
	// Floor returns the row with the greatest From <= pos. ok is false if there is none, and
	// the Run is empty.
	Floor(pos uint64) (Run, V, bool)
	// Ceil returns the row with the smallest From >= pos.
	Ceil(pos uint64) (Run, V, bool)
	// Put inserts the row, or replaces the row that starts at Run.From.
	Put(Run, V)
	// Delete removes the row that starts at from, which always exists.
	Delete(from uint64)
}

// neighbours returns the row to the left of r, and the row that starts where r ends. r must not be
// empty. A missing row is the empty Run. free is false if any row overlaps r. neighbours does not
// search further to the right, because a store might have to step over many deleted rows before it
// finds one.
func neighbours[V any](rows Rows[V], r Run) (left, right Run, free bool) {
	left, _, _ = rows.Floor(r.To)
	if left.From == r.To {
		// That row is the right neighbour, so the left one comes before it.
		right = left
		left, _, _ = rows.Floor(r.To - 1)
	}

	// left is the last row that starts before r ends. If any row overlaps r, this one does.
	return left, right, left.To <= r.From
}

// cutOut removes part from row, which contains it, and writes back what is left: nothing, one
// row or two. They keep the value.
func cutOut[V any](rows Rows[V], row, part Run, value V) {
	if row.From < part.From {
		// This replaces row, because it starts at the same position.
		rows.Put(Run{row.From, part.From}, value)
	} else {
		rows.Delete(row.From)
	}

	if part.To < row.To {
		rows.Put(Run{part.To, row.To}, value)
	}
}
