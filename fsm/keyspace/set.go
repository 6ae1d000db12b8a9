package keyspace

import (
	"iter"
	"math"
)

// Set is a set of positions without values: the table `unused_keys`. Adjacent runs are merged,
// so no row ends where the next one begins, and equal sets have equal rows.
type Set struct{ rows Rows[struct{}] }

// NewSet returns the set stored in rows, which must be empty or written by a Set.
func NewSet(rows Rows[struct{}]) Set { return Set{rows} }

// Contains reports whether pos is in the set.
func (s Set) Contains(pos uint64) bool {
	row, _, ok := s.rows.Floor(pos)
	return ok && row.Contains(pos)
}

// Add adds r and merges it with adjacent rows. It returns false and changes nothing if r is
// empty or overlaps the set.
func (s Set) Add(r Run) bool {
	if r.empty() {
		return false
	}

	left, right, free := neighbours(s.rows, r)
	if !free {
		return false
	}

	merged := r
	if !left.empty() && left.To == r.From {
		merged.From = left.From
	}
	// neighbours returns a right row only if it starts where r ends.
	if !right.empty() {
		merged.To = right.To
		s.rows.Delete(right.From)
	}

	s.rows.Put(merged, struct{}{})
	return true
}

// Take removes the n lowest positions from the set, and returns them as ascending runs. It takes fewer
// positions if the set runs out, or if the result would need more than maxRuns runs.
func (s Set) Take(n uint64, maxRuns int) []Run {
	return s.TakeIn(Run{0, math.MaxUint64}, n, maxRuns)
}

// TakeIn removes the lowest positions of the set that are in r: up to n positions in at most
// maxRuns runs. It returns the runs in ascending order.
func (s Set) TakeIn(r Run, n uint64, maxRuns int) []Run {
	var taken []Run
	for n > 0 && len(taken) < maxRuns && !r.empty() {
		// Only the first row can start before r.
		var row Run
		var ok bool
		if len(taken) == 0 {
			row, ok = s.firstEndingAfter(r.From)
		} else {
			row, _, ok = s.rows.Ceil(r.From)
		}
		if !ok || row.From >= r.To {
			break
		}

		part := row.intersect(r)
		part.To = part.From + min(part.Len(), n)
		cutOut(s.rows, row, part, struct{}{})
		taken = append(taken, part)
		n -= part.Len()

		// Continue behind the part, so that the store need not step over the deleted rows again.
		r.From = part.To
	}
	return taken
}

// From returns the positions of the set from pos on, in ascending order.
func (s Set) From(pos uint64) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		row, ok := s.firstEndingAfter(pos)
		for ok && yield(Run{max(row.From, pos), row.To}) {
			row, _, ok = s.rows.Ceil(row.To)
		}
	}
}

// firstEndingAfter returns the row that contains pos, or else the first row above it.
func (s Set) firstEndingAfter(pos uint64) (Run, bool) {
	// A row that contains position 0 starts there, so Ceil finds it.
	if pos > 0 {
		row, _, ok := s.rows.Floor(pos)
		if ok && row.Contains(pos) {
			return row, true
		}
	}

	row, _, ok := s.rows.Ceil(pos)
	return row, ok
}

// Remove removes r. It returns false and changes nothing if r is empty or any position of r is
// not in the set.
func (s Set) Remove(r Run) bool {
	if r.empty() {
		return false
	}

	// Rows are merged, so if the set has all of r, a single row has it.
	row, _, ok := s.rows.Floor(r.From)
	if !ok || !row.covers(r) {
		return false
	}
	cutOut(s.rows, row, r, struct{}{})
	return true
}
