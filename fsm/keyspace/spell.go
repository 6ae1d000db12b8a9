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

// spellHalf writes the left or right half of a key to out. The half is given as a number, and spellHalf
// converts its digits to characters of the alphabet.
//
// It also returns what these characters add to the key's Luhn checksum, which saves a second pass over the key.
// Luhn doubles every second character, counting from the right. So the last argument must say how many characters
// are to the right of this half, not counting the check character.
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
