package keyspace

// checkDigit computes the check character for body, and returns that character's index in the alphabet. It uses
// the Luhn mod N algorithm, where N is the size of the alphabet:
//
//  1. Replace each character with its index in the alphabet.
//  2. Double every second index, starting with the last.
//  3. Write all the numbers in base N, and add up their digits.
//  4. Choose the check character whose index raises the sum to a multiple of N.
//
// If N is even, the check detects every single wrong character. It also detects every swap of two adjacent
// characters, unless they are the first and the last character of the alphabet, such as 0 and 9 in an
// alphabet of digits.
func (p *Permutation) checkDigit(body string) uint64 {
	var sum uint64
	for i := range len(body) {
		sum += p.addend(p.numeral[body[i]], len(body)-1-i)
	}
	return p.completeSum(sum)
}

// addends holds what each numeral adds to the sum: first if it is doubled, then if it is not.
type addends [2][maxRadix]byte

func newAddends(radix int) (a addends) {
	for numeral := range radix {
		doubled := 2 * numeral
		a[0][numeral] = byte(doubled/radix + doubled%radix)
		a[1][numeral] = byte(numeral)
	}
	return a
}

// addend returns what a numeral adds to the sum, given the number of numerals that follow it.
func (p *Permutation) addend(numeral byte, following int) uint64 {
	return uint64(p.addends[following&1][numeral%maxRadix])
}

// completeSum returns the numeral that makes a sum a multiple of the radix.
func (p *Permutation) completeSum(sum uint64) uint64 {
	radix := p.radix.n
	nextMultiple := p.radix.divideSmall(sum+radix-1) * radix
	return nextMultiple - sum
}
