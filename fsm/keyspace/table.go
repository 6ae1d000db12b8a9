package keyspace

// Table is a set of disjoint runs with values: the table `used_keys`, where the value is the
// lease. Runs are never merged, because each keeps its own lease.
type Table[V any] struct{ rows Rows[V] }

// NewTable returns the table stored in rows, which must be empty or written by a Table.
func NewTable[V any](rows Rows[V]) Table[V] { return Table[V]{rows} }

// Find returns the row that contains pos, and its value.
func (t Table[V]) Find(pos uint64) (Run, V, bool) {
	row, v, ok := t.rows.Floor(pos)
	if !ok || !row.Contains(pos) {
		var none V
		return Run{}, none, false
	}
	return row, v, true
}

// Insert adds the row r with value v. It returns false and changes nothing if r is empty or
// overlaps a row.
func (t Table[V]) Insert(r Run, v V) bool {
	if r.empty() {
		return false
	}
	if _, _, free := neighbours(t.rows, r); !free {
		return false
	}
	t.rows.Put(r, v)
	return true
}

// Cut removes the range r from the table. The range may span several rows. A row that extends beyond r keeps
// the remainder, with the same value. For example, cutting [3, 5) from the row [0, 10) leaves [0, 3) and
// [5, 10).
//
// Before Cut changes anything, it passes the value of each affected row to the callback ok, in ascending
// order. Cut returns false and changes nothing if the callback rejects a value, if r is empty, or if the rows
// do not cover all of r.
func (t Table[V]) Cut(r Run, ok func(V) bool) bool {
	rows, covered := t.covering(r, ok)
	if !covered {
		return false
	}

	for _, row := range rows {
		part := row.intersect(r)
		cutOut(t.rows, row.Run, part, row.value)
	}
	return true
}

// tableRow is a row of a Table in memory.
type tableRow[V any] struct {
	Run
	value V
}

// covering returns the rows that cover r. It returns false if r is empty, if they do not cover all
// of it, or if accept rejects the value of one of them.
func (t Table[V]) covering(r Run, accept func(V) bool) ([]tableRow[V], bool) {
	var rows []tableRow[V]
	for next := r.From; next < r.To; {
		row, v, found := t.Find(next)
		if !found || !accept(v) {
			return nil, false
		}
		rows = append(rows, tableRow[V]{row, v})
		next = row.To
	}
	return rows, len(rows) > 0
}

// Gaps returns the parts of r that no row covers, in ascending order. The state machine generates
// or burns only these parts of a run, because the rest is used already, for example by aliases.
func (t Table[V]) Gaps(r Run) []Run {
	var gaps []Run

	// All positions of r below next are covered or in gaps.
	next := r.From
	if row, _, ok := t.Find(next); ok {
		next = row.To
	}

	for next < r.To {
		row, _, ok := t.rows.Ceil(next)
		if !ok || row.From >= r.To {
			return append(gaps, Run{next, r.To})
		}
		if next < row.From {
			gaps = append(gaps, Run{next, row.From})
		}
		next = row.To
	}

	return gaps
}
