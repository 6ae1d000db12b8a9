package keyspace

import (
	"cmp"
	"slices"
)

// Run is the half-open range [From, To) of key numbers (positions). For example, Run{5, 8} contains 5, 6 and
// 7. A run is empty if From >= To, and [Set] and [Table] reject empty runs. A run cannot contain
// math.MaxUint64, but no key has so high a number.
type Run struct{ From, To uint64 }

// Len returns the number of positions in r.
func (r Run) Len() uint64 {
	if r.empty() {
		return 0
	}
	return r.To - r.From
}

// Contains reports whether pos is in r.
func (r Run) Contains(pos uint64) bool { return r.From <= pos && pos < r.To }

func (r Run) empty() bool { return r.From >= r.To }

func (r Run) covers(other Run) bool { return r.From <= other.From && other.To <= r.To }

// intersect returns the positions that are in both runs.
func (r Run) intersect(other Run) Run { return Run{max(r.From, other.From), min(r.To, other.To)} }

// AppendRun appends r, or extends the last run if r starts in it or at its end. It ignores an empty r.
func AppendRun(runs []Run, r Run) []Run {
	if last := len(runs) - 1; last >= 0 && runs[last].From <= r.From && r.From <= runs[last].To {
		runs[last].To = max(runs[last].To, r.To)
	} else if !r.empty() {
		runs = append(runs, r)
	}
	return runs
}

// Union sorts the runs in place, and returns their positions in as few runs as possible.
func Union(runs []Run) (union []Run) {
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.From, b.From) })
	for _, r := range runs {
		union = AppendRun(union, r)
	}
	return union
}
