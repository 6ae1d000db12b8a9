package keyspace

import (
	"math"
	"math/bits"
)

// divisor replaces division by a fixed number with a faster multiplication. Computing a key
// needs ten divisions, plus one for each character.
type divisor struct{ n, inverse uint64 }

func newDivisor(n uint64) divisor { return divisor{n, math.MaxUint64 / n} }

// divide returns x/d.n and x%d.n.
func (d divisor) divide(x uint64) (quotient, remainder uint64) {
	quotient, _ = bits.Mul64(x, d.inverse) // exact, or too low by one
	remainder = x - quotient*d.n
	reduced, borrow := bits.Sub64(remainder, d.n, 0)
	return quotient + 1 - borrow, reduced + d.n&-borrow
}
