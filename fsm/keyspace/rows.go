package keyspace

// Rows is the storage behind a [Set] or a [Table], which the caller implements. Each row is a range of
// numbers (a [Run]) with a value. The ranges are non-empty, do not overlap, and are ordered by their start.
//
// Each call must cost O(log rows), and must see all earlier writes, even uncommitted ones. Calls are never
// concurrent.
//
// The methods return no errors, because a replica that cannot read its own state cannot continue anyway. If
// the storage fails, the implementation must record the first error, and from then on behave as if it had no
// rows. The caller must check for that error afterwards, and discard all writes if there is one.
type Rows[V any] interface {
	// Floor returns the row with the greatest From <= pos. ok is false if there is none, and
	// the Run is empty.
	Floor(pos uint64) (Run, V, bool)
	// Ceil returns the row with the smallest From >= pos.
	Ceil(pos uint64) (Run, V, bool)
	// Put inserts the row, or replaces the row that starts at Run.From.
	Put(Run, V)
	// Delete removes the row that starts at the given position. That row always exists.
	Delete(from uint64)
}

// neighbours reports whether the range r is free, which means that no stored row overlaps it. r must not be
// empty. If r is free, neighbours also returns two rows: left is the nearest row before r, and right is the
// row that starts exactly where r ends. Each is the empty Run if there is no such row.
//
// If no row starts exactly where r ends, neighbours does not look for a later one, because the store might have to
// step over many deleted rows to find it.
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
