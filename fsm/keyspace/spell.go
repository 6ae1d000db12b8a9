package keyspace

// spell writes the key with the halves a and b to key: the prefix, A || B (STR, algorithm 3) and
// the check character.
func (p *Permutation) spell(key []byte, a, b uint64) {
	// Most spaces have neither prefix nor check character, and need no call of copy.
	body := key
	if p.keyLength != p.space.Length {
		prefixLength := copy(key, p.space.Prefix)
		body = key[prefixLength:]
	}

	length, middle := p.space.Length, p.space.Length/2
	sum := p.spellHalf(body[middle:length], b, 0)
	sum += p.spellHalf(body[:middle], a, length-middle)

	if p.space.Check {
		body[length] = p.space.Alphabet[p.completeSum(sum)]
	}
}

// spellHalf writes the number half to out, as characters of the alphabet. It also returns the contribution of
// these characters to the sum for the check character (see checkDigit), which is much cheaper to compute here
// than in a second pass. following is the number of characters between the end of out and the check
// character.
func (p *Permutation) spellHalf(out []byte, half uint64, following int) (sum uint64) {
	radix, alphabet := p.radix, p.space.Alphabet
	for i := len(out) - 1; i >= 0; i-- {
		rest := radix.divideSmall(half)
		numeral := half - rest*radix.n

		out[i] = alphabet[numeral]
		sum += p.addend(byte(numeral), following)

		half = rest
		following++
	}
	return sum
}
