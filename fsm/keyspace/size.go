package keyspace

import (
	"fmt"
	"math"
)

const (
	minSize   = 1_000_000 // SP 800-38G Revision 1: radix^minlen >= 1,000,000
	sizeLimit = 1 << 63   // a form with so many strings is long
	maxHalf   = 1 << 56   // the values of a half must fit in seven bytes, see newFeistel

	// longSize is the number of keys that kgs can issue from a space with 2^63 strings or more. The value is
	// below 2^53, so that JavaScript and Prometheus, which use float64, count the keys exactly. The total of a
	// thousand such key spaces also fits in an int64.
	//
	// The value must never change. Most strings of such a space are not among its longSize keys, so kgs can never
	// issue them. kgs therefore does not reserve such a string when a user picks it as the name of a link, or when
	// an admin bans it. A larger longSize could turn that string into a key, which kgs would then issue.
	longSize = 9_000_000_000_000_000
)

// IsLong reports whether s is a long form: radix^length is 2^63 or more. Most of its strings have
// no position, see [Permutation.IsUnnumbered].
func (s Space) IsLong() bool {
	radix := uint64(len(s.Alphabet))
	return radix >= minRadix && power(radix, s.Length) == 0
}

// Size returns the number of positions, and so of the keys that can be issued. That is radix^length,
// less the strings that NoLeadingZero leaves out. For a long form it is 9 * 10^15.
func (s Space) Size() uint64 {
	if s.Alphabet == "" || s.Length < 1 {
		return 0
	}
	if s.IsLong() {
		return longSize
	}

	radix := uint64(len(s.Alphabet))
	all := power(radix, s.Length)
	if s.NoLeadingZero {
		return all - all/radix
	}
	return all
}

// Combinations returns the number of well-formed strings, which determines how hard a key is to guess. It
// equals Size, unless the space is so large (2^63 strings or more) that only some of its strings can be
// issued. Do not store the result in the replicated state: different processors may round it differently.
func (s Space) Combinations() float64 {
	if !s.IsLong() {
		return float64(s.Size())
	}

	first := len(s.charsAt(len(s.Prefix)))
	return float64(first) * math.Pow(float64(len(s.Alphabet)), float64(s.Length-1))
}

// Grown returns the space to which s grows: its keys have one more character. It returns an error
// that wraps [ErrInvalidSpace] if there is none. No space grows into a long form, or out of one.
func (s Space) Grown() (Space, error) {
	if s.IsLong() {
		return Space{}, fmt.Errorf("%w: a long form keeps its length", ErrInvalidSpace)
	}

	s.Length++
	if err := s.ValidateShort(); err != nil {
		return Space{}, err
	}
	return s, nil
}

// sizeFaults returns a fault if radix^length is too few strings for FF1, or too many.
func sizeFaults(radix, length int, allowLong bool) []string {
	shortest, longestShort := shortLengths(uint64(radix))
	longest := longestLength(uint64(radix))

	switch {
	case length < shortest:
		return []string{fmt.Sprintf("%d characters of an alphabet of %d give fewer than the %d keys that FF1 needs: "+
			"raise the length to %d or enlarge the alphabet", length, radix, minSize, shortest)}
	case length > longestShort && !allowLong:
		return []string{fmt.Sprintf("%d characters of an alphabet of %d give 2^63 keys or more: "+
			"lower the length to %d or less", length, radix, longestShort)}
	case length > longest:
		return []string{fmt.Sprintf("%d characters are too many for an alphabet of %d: "+
			"lower the length to %d or less", length, radix, longest)}
	}
	return nil
}

// shortLengths returns the minimum and maximum length of a valid form that is not long.
func shortLengths(radix uint64) (shortest, longest int) {
	for n := 1; ; n++ {
		size := power(radix, n)
		if size == 0 {
			// There are too many keys of length n.
			return shortest, n - 1
		}
		if size >= minSize && shortest == 0 {
			shortest = n
		}
	}
}

// longestLength returns the maximum length of a long form: two halves of the greatest size.
func longestLength(radix uint64) int {
	half := 0
	for size := radix; size <= maxHalf; size *= radix {
		half++
	}
	return min(2*half, maxLength)
}

// power returns radix^n, or 0 if that is 2^63 or more.
func power(radix uint64, n int) uint64 {
	result := uint64(1)
	for range n {
		if result > (sizeLimit-1)/radix {
			return 0
		}
		result *= radix
	}
	return result
}
