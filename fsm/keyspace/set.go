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
	if !right.empty() {
		merged.To = right.To
		s.rows.Delete(right.From)
	}

	s.rows.Put(merged, struct{}{})
	return true
}

// Take removes the lowest positions of the set: up to n positions in at most maxRuns runs. It
// returns the runs in ascending order. They have fewer than n positions if the set or its first
// maxRuns rows have fewer.
func (s Set) Take(n uint64, maxRuns int) []Run { return s.TakeIn(Run{0, math.MaxUint64}, n, maxRuns) }

// TakeIn is Take for the positions of the set that are in r.
func (s Set) TakeIn(r Run, n uint64, maxRuns int) []Run {
	var taken []Run
	for n > 0 && len(taken) < maxRuns && !r.empty() {
		row, ok := s.next(r.From, len(taken) == 0)
		if !ok || row.From >= r.To {
			break
		}
		part := Run{max(row.From, r.From), min(row.To, r.To)}
		if part.Len() > n {
			part.To = part.From + n
		}
		cutOut(s.rows, row, part, struct{}{})
		taken = append(taken, part)
		n -= part.Len()
		r.From = part.To // continue here, so that the store need not step over the deleted rows again
	}

	return taken
}

// From returns the positions of the set from pos on, in ascending order.
func (s Set) From(pos uint64) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		row, ok := s.next(pos, true)
		for ok && yield(Run{max(row.From, pos), row.To}) {
			row, ok = s.next(row.To, false)
		}
	}
}

// next returns the first row that ends after pos. If inside is false, it only considers rows
// that start at or after pos.
func (s Set) next(pos uint64, inside bool) (Run, bool) {
	if inside && pos > 0 {
		if row, _, ok := s.rows.Floor(pos); ok && row.Contains(pos) {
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
	row, _, ok := s.rows.Floor(r.From)
	if !ok || !row.covers(r) { // rows are merged, so a covered r lies in a single row
		return false
	}
	cutOut(s.rows, row, r, struct{}{})
	return true
}
