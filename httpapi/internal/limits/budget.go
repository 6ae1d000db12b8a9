package limits

import "sync/atomic"

// Budget tracks an amount, such as bytes in memory, against a limit. It refuses nothing itself.
type Budget struct {
	limit int64
	used  atomic.Int64
}

// NewBudget returns an unused budget.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit} }

// Add uses n more, or gives some back if n is negative. It reports whether the total is within the limit.
func (b *Budget) Add(n int64) bool { return b.used.Add(n) <= b.limit }
