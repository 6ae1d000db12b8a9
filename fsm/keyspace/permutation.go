package keyspace

import (
	"crypto/aes"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
)

// CipherKeySize is the length of a permutation's secret in bytes. The secret is an AES-256 key.
const CipherKeySize = 32

// ErrCipherKey is returned by [NewPermutation] for a secret of the wrong length.
var ErrCipherKey = errors.New("invalid cipher key")

// Permutation maps the numbers 0 to Size()-1 to the keys of a space, one to one. A key's number is called its
// position. To compute a key, the permutation writes the position as a string over the alphabet, and encrypts
// that string with the format-preserving cipher FF1 (NIST SP 800-38G, AES-256, empty tweak). For example,
// with six digits, the key at position 42 is the encryption of "000042".
//
// If the space forbids leading zeros, counting starts at "100000" instead of "000000", and an encrypted
// string with a leading zero is encrypted again until it has none.
//
// A Permutation is immutable and safe for concurrent use.
type Permutation struct {
	space     Space
	size      uint64
	feistel   feistel
	tables    *tables // nil unless precomputed
	radix     divisor
	addends   addends
	keyLength int    // the characters in a key, including prefix and check character
	lowestA   uint64 // the lowest half A of a key; only a space without leading zeros has one above 0

	// Both are indexed by a character as somebody has written it.
	numeral       [256]byte // its index in the alphabet, or notInAlphabet
	canonicalCase [256]byte // the character in the case that keys use
}

// notInAlphabet marks a character that has no numeral. The radix is at most 64, so no numeral
// has this value.
const notInAlphabet = 0xff

// NewPermutation returns the permutation of s under a secret of [CipherKeySize] random bytes.
// It does not retain key. The error wraps [ErrInvalidSpace] or [ErrCipherKey].
func NewPermutation(s Space, key []byte) (*Permutation, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	if len(key) != CipherKeySize {
		return nil, fmt.Errorf("%w: it has %d bytes: give %d random bytes, for AES-256",
			ErrCipherKey, len(key), CipherKeySize)
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCipherKey, err)
	}

	p := &Permutation{
		space:     s,
		size:      s.Size(),
		feistel:   newFeistel(block, uint64(len(s.Alphabet)), s.Length),
		radix:     newDivisor(uint64(len(s.Alphabet))),
		addends:   newAddends(len(s.Alphabet)),
		keyLength: s.KeyLength(),
	}
	if s.NoLeadingZero {
		p.lowestA = p.feistel.sizeA / p.radix.n
	}

	for c := range p.numeral {
		p.numeral[c] = notInAlphabet
		p.canonicalCase[c] = s.canonicalCase(byte(c))
		if i := strings.IndexByte(s.Alphabet, p.canonicalCase[c]); i >= 0 {
			p.numeral[c] = byte(i)
		}
	}
	return p, nil
}

// Size returns the number of positions, which is also the number of keys that can be issued.
func (p *Permutation) Size() uint64 { return p.size }

// Space returns the space of the permutation.
func (p *Permutation) Space() Space { return p.space }

// AppendKey appends the key at position pos to dst. It does not allocate if dst has enough
// capacity. It panics if pos is not below Size().
func (p *Permutation) AppendKey(dst []byte, pos uint64) []byte {
	return p.AppendKeys(dst, pos, 1)
}

// AppendKeys appends n consecutively numbered keys to dst, without separators. The argument from is the number
// (position) of the first key. AppendKeys is much faster than n calls of AppendKey, and does not allocate if dst
// has room for n*Space().KeyLength() more bytes. It panics if from+n exceeds Size().
func (p *Permutation) AppendKeys(dst []byte, from, n uint64) []byte {
	if from > p.size || n > p.size-from {
		panic(fmt.Sprintf("keyspace: %d positions from %d are out of range: the space has %d", n, from, p.size))
	}
	if n > uint64(math.MaxInt/p.keyLength) {
		panic(fmt.Sprintf("keyspace: %d keys do not fit into memory: ask for fewer at a time", n))
	}

	total := int(n) * p.keyLength
	dst = slices.Grow(dst, total)
	out := dst[len(dst) : len(dst)+total]

	// Only a permutation from Precomputed has tables. Both ways give the same keys.
	if p.tables != nil {
		p.lookUpKeys(out, from)
	} else {
		p.encryptKeys(out, from)
	}
	return dst[:len(dst)+total]
}

// encryptKeys fills the buffer with consecutive keys, starting at the given position. It encrypts several keys side
// by side, one in each lane, so that the processor can overlap their AES blocks.
func (p *Permutation) encryptKeys(out []byte, from uint64) {
	length := p.keyLength
	work := scratchPool.Get().(*scratch)

	for len(out) > 0 {
		count := min(lanes, len(out)/length)
		p.splitPositions(work, from, count)
		p.feistel.encrypt(work, count)
		for lane := range count {
			a, b := work.a[lane], work.b[lane]
			if a < p.lowestA {
				a, b = p.walkPastZeros(a, b)
			}
			p.spell(out[lane*length:(lane+1)*length], a, b)
		}

		from += uint64(count)
		out = out[count*length:]
	}

	scratchPool.Put(work)
}

// walkPastZeros replaces an encrypted string that has a leading zero, in a space whose keys must not have
// one. It encrypts the string again and again, and returns the first result without a leading zero. a and b
// are the two halves of the string. This technique is called cycle walking (Black and Rogaway, "Ciphers with
// Arbitrary Finite Domains").
//
// The loop always ends: a permutation that is applied repeatedly returns to its starting point, and the original
// plaintext has no leading zero. Two plaintexts never get the same key, because the walk can be reversed:
// decrypting the key until the result has no leading zero gives the original plaintext.
func (p *Permutation) walkPastZeros(a, b uint64) (uint64, uint64) {
	work := scratchPool.Get().(*scratch)
	defer scratchPool.Put(work)

	work.a[0], work.b[0] = a, b
	for work.a[0] < p.lowestA {
		p.feistel.encrypt(work, 1)
	}
	return work.a[0], work.b[0]
}

// Position returns the number (position) from which AppendKey produces the given key. In a case-insensitive
// space, it accepts letters of either case. ok is false if the key is malformed, or if no number produces it,
// as can happen in a very large space (see [Permutation.IsUnnumbered]). Position does not allocate.
func (p *Permutation) Position(key string) (pos uint64, ok bool) {
	a, b, ok := p.halves(key)
	if !ok {
		return 0, false
	}
	return p.positionOf(a, b)
}

// IsUnnumbered reports whether key is a well-formed string that kgs can never issue. kgs numbers its keys
// from 0 to Size()-1. In a space with 2^63 strings or more, Size() is only 9 * 10^15, so most strings have no
// number. In a smaller space, every string has one.
//
// Canonical and Fault treat an unnumbered string as valid.
func (p *Permutation) IsUnnumbered(key string) bool {
	a, b, ok := p.halves(key)
	if !ok {
		return false
	}

	_, hasPosition := p.positionOf(a, b)
	return !hasPosition
}

// positionOf decrypts the halves of a key. ok is false if the key is unnumbered.
func (p *Permutation) positionOf(a, b uint64) (pos uint64, ok bool) {
	work := scratchPool.Get().(*scratch)
	a, b = p.feistel.decrypt(work, a, b)
	for a < p.lowestA {
		// This undoes walkPastZeros.
		a, b = p.feistel.decrypt(work, a, b)
	}
	scratchPool.Put(work)

	// The plaintext of a long form has up to 112 bits.
	high, low := bits.Mul64(a-p.lowestA, p.feistel.sizeB)
	pos, carry := bits.Add64(low, b, 0)
	if high != 0 || carry != 0 || pos >= p.size {
		return 0, false
	}
	return pos, true
}

// Canonical returns key as AppendKey spells it. The two differ only in a case-insensitive
// space, and only then does Canonical allocate. ok is false if key is not in the space.
func (p *Permutation) Canonical(key string) (canonical string, ok bool) {
	if _, _, ok := p.halves(key); !ok {
		return "", false
	}
	if p.hasCanonicalCase(key) {
		return key, true
	}

	converted := []byte(key)
	for i, c := range converted {
		converted[i] = p.canonicalCase[c]
	}
	return string(converted), true
}

// hasCanonicalCase reports whether all letters of key have the case that keys use.
func (p *Permutation) hasCanonicalCase(key string) bool {
	for i := range len(key) {
		if p.canonicalCase[key[i]] != key[i] {
			return false
		}
	}
	return true
}

// halves splits the characters between prefix and check character in the middle, and returns each
// half as a number. ok is false if key is not in the space.
func (p *Permutation) halves(key string) (a, b uint64, ok bool) {
	body, ok := p.body(key)
	if !ok {
		return 0, 0, false
	}

	middle := p.space.Length / 2
	a, okA := p.number(body[:middle])
	b, okB := p.number(body[middle:])
	if !okA || !okB || a < p.lowestA {
		return 0, 0, false
	}

	if p.space.Check && !p.isCheckCharacter(body, key[p.keyLength-1]) {
		return 0, 0, false
	}
	return a, b, true
}

// body returns key without its prefix and check character. ok is false if the length or the
// prefix is wrong.
func (p *Permutation) body(key string) (body string, ok bool) {
	if len(key) != p.keyLength {
		return "", false
	}

	prefix := p.space.Prefix
	for i := range len(prefix) {
		if p.canonicalCase[key[i]] != prefix[i] {
			return "", false
		}
	}
	return key[len(prefix) : len(prefix)+p.space.Length], true
}

// isCheckCharacter reports whether c is the check character of the body.
func (p *Permutation) isCheckCharacter(body string, c byte) bool {
	return p.space.Alphabet[p.checkDigit(body)] == p.canonicalCase[c]
}

// Fault returns a text that says why key is not in the space, or "" if it is. Do not change the
// texts: they become part of replicated results, which must be equal on all nodes.
func (p *Permutation) Fault(key string) string {
	if len(key) != p.keyLength {
		return fmt.Sprintf("it has %d characters, keys have %d", len(key), p.keyLength)
	}

	body, ok := p.body(key)
	if !ok {
		return fmt.Sprintf("keys begin with %s", p.space.Prefix)
	}

	for _, c := range []byte(key[len(p.space.Prefix):]) {
		if p.numeral[c] == notInAlphabet {
			return fmt.Sprintf("%q is not in the alphabet", c)
		}
	}

	if p.space.NoLeadingZero && body[0] == '0' {
		return "it has a leading zero, keys have none"
	}
	if p.space.Check && !p.isCheckCharacter(body, key[p.keyLength-1]) {
		return "the check character is wrong: something in it is mistyped"
	}
	return ""
}

// splitPositions writes the halves of count consecutive positions to the lanes of work
// (algorithm 7, step 2: A = X[1..u], B = X[u+1..n]).
func (p *Permutation) splitPositions(work *scratch, from uint64, count int) {
	sizeB := p.feistel.sizeB
	a, b := p.lowestA+from/sizeB, from%sizeB
	for lane := range count {
		work.a[lane] = a
		work.b[lane] = b

		// Counting up with a carry saves a division for each position.
		b++
		if b == sizeB {
			a++
			b = 0
		}
	}
}

// number returns the value of a numeral string (NUM_radix, algorithm 1).
// ok is false if a character is not in the alphabet.
func (p *Permutation) number(numerals string) (number uint64, ok bool) {
	for i := range len(numerals) {
		digit := p.numeral[numerals[i]]
		if digit == notInAlphabet {
			return 0, false
		}
		number = number*p.radix.n + uint64(digit)
	}
	return number, true
}
