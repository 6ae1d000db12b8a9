package keyspace

// Rows is the storage behind a [Set] or a [Table], which the caller implements. It holds disjoint, non-empty
// runs, each with a value, ordered by From.
//
// Each call must cost O(log rows), and must see all earlier writes, even uncommitted ones. Calls are never
// concurrent.
//
// The methods return no errors, because a replica that cannot read its own state cannot continue anyway. If
// the storage fails, the implementation must record the first error and find no rows from then on. Its owner
// must then discard the writes.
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

// neighbours finds the rows on both sides of r, which must not be empty. free is true if no row overlaps r.
// In that case, left is the nearest row before r. right is the row that starts exactly where r ends. If there
// is no such row, left or right is the empty Run.
//
// A row further to the right is not reported, because the store might have to step over many deleted rows to
// find it.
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
