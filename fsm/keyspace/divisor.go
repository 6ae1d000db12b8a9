package keyspace

import (
	"math"
	"math/bits"
)

// divisor replaces division by a fixed number with a faster multiplication. Computing a key
// needs ten divisions, plus one for each character.
type divisor struct {
	n       uint64
	inverse uint64 // 1/n, in units of 2^-64
}

func newDivisor(n uint64) divisor { return divisor{n: n, inverse: math.MaxUint64 / n} }

// divide returns x/d.n and x%d.n.
func (d divisor) divide(x uint64) (quotient, remainder uint64) {
	// d.inverse is about 2^64/n, so the high word of the product is x/n, or too low by one.
	quotient, _ = bits.Mul64(x, d.inverse)
	remainder = x - quotient*d.n

	// Assume that it is too low, and take that back without a branch if the subtraction borrows.
	// Then -borrow has all bits set.
	reduced, borrow := bits.Sub64(remainder, d.n, 0)
	return quotient + 1 - borrow, reduced + (d.n & -borrow)
}

// divideSmall returns x/d.n for an x below 2^64/d.n, such as a half of a key. For these, rounding
// the inverse up makes the product exact, which saves the correction. d.n must be at least 2.
func (d divisor) divideSmall(x uint64) uint64 {
	quotient, _ := bits.Mul64(x, d.inverse+1)
	return quotient
}

// add returns (x+y)%d.n for two numbers below d.n.
func (d divisor) add(x, y uint64) uint64 {
	// If the sum is below d.n, the subtraction wraps around to a huge number, so min picks the sum
	// without a branch.
	sum := x + y
	return min(sum, sum-d.n)
}
