package keyspace

// checkDigit returns the numeral of the check character, which is its index in the alphabet. It
// uses Luhn mod N: it doubles every second numeral of body, starting with the last, and adds up the
// digits of all results. The check character makes that sum a multiple of the radix, which is the
// size of the alphabet.
//
// With an even radix, this detects every single wrong character. It also detects every swap of
// neighbours, unless they are the first and the last character of the alphabet.
func (p *Permutation) checkDigit(body string) uint64 {
	var sum uint64
	double := true
	for i := len(body) - 1; i >= 0; i-- {
		digit := uint64(p.numeral[body[i]])
		if double {
			digit *= 2
			digit = digit/p.radix.n + digit%p.radix.n
		}

		sum += digit
		double = !double
	}
	return (p.radix.n - sum%p.radix.n) % p.radix.n
}
