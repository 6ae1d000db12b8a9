package keyspace

import (
	"crypto/aes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// CipherKeySize is the length of a permutation's secret in bytes: that of an AES-256 key.
const CipherKeySize = 32

// ErrCipherKey is returned by [NewPermutation] for a secret of the wrong length.
var ErrCipherKey = errors.New("invalid cipher key")

// Permutation is a bijection between the positions 0 to Size()-1 and the keys of a space:
// key(i) = FF1_K(i), NIST SP 800-38G, AES-256, empty tweak. The position is the number
// represented by the plaintext numeral string, most significant numeral first.
//
// It is immutable and safe for concurrent use.
type Permutation struct {
	space   Space
	size    uint64
	feistel feistel
	tables  *tables // nil unless precomputed
	radix   divisor
	length  int       // characters in a key, including prefix and check character
	value   [256]byte // character as written -> numeral, or notInAlphabet
	fold    [256]byte // character as written -> character of the key
}

// The radix is at most 64, so no numeral has this value.
const notInAlphabet = 0xff

// NewPermutation returns the permutation of s under a secret of [CipherKeySize] random bytes.
// It does not retain key. The error wraps [ErrInvalidSpace] or [ErrCipherKey].
func NewPermutation(s Space, key []byte) (*Permutation, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	if len(key) != CipherKeySize {
		return nil, fmt.Errorf("%w: it has %d bytes: give %d random bytes, for AES-256", ErrCipherKey, len(key), CipherKeySize)
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCipherKey, err)
	}

	p := &Permutation{
		space:   s,
		size:    s.Size(),
		feistel: newFeistel(block, uint64(len(s.Alphabet)), s.Length),
		radix:   newDivisor(uint64(len(s.Alphabet))),
		length:  s.KeyLength(),
	}

	for c := range p.value {
		p.value[c] = notInAlphabet
		p.fold[c] = s.fold(byte(c))
		if i := strings.IndexByte(s.Alphabet, p.fold[c]); i >= 0 {
			p.value[c] = byte(i)
		}
	}
	return p, nil
}

// Size returns the number of positions, which is also the number of keys.
func (p *Permutation) Size() uint64 { return p.size }

// Space returns the space of the permutation.
func (p *Permutation) Space() Space { return p.space }

// AppendKey appends the key at position pos to dst. It does not allocate if dst has enough
// capacity. It panics if pos is not below Size().
func (p *Permutation) AppendKey(dst []byte, pos uint64) []byte {
	return p.AppendKeys(dst, pos, 1)
}

// AppendKeys appends the keys at positions from to from+n-1 to dst without separators:
// n*Space().KeyLength() bytes. It is much faster than n calls of AppendKey, and does not
// allocate if dst has enough capacity. It panics if from+n exceeds Size().
func (p *Permutation) AppendKeys(dst []byte, from, n uint64) []byte {
	if from > p.size || n > p.size-from {
		panic(fmt.Sprintf("keyspace: %d positions from %d are out of range: the space has %d", n, from, p.size))
	}
	length := p.length
	if n > uint64(math.MaxInt/length) {
		panic(fmt.Sprintf("keyspace: %d keys do not fit into memory: ask for fewer at a time", n))
	}
	total := int(n) * length
	dst = slices.Grow(dst, total)
	out := dst[len(dst) : len(dst)+total]
	if p.tables != nil {
		p.lookUp(out, from)
		return dst[:len(dst)+total]
	}

	s := scratchPool.Get().(*scratch)
	for len(out) > 0 {
		count := min(lanes, len(out)/length)
		p.split(s, from, count)
		p.feistel.encrypt(s, count)
		for k := range count {
			p.spell(out[k*length:(k+1)*length], s.a[k], s.b[k])
		}
		from += uint64(count)
		out = out[count*length:]
	}
	scratchPool.Put(s)
	return dst[:len(dst)+total]
}

// Position returns the position of key; it is the inverse of AppendKey. In a case-insensitive
// space it accepts letters of either case. ok is false if key is not in the space. It does not
// allocate.
func (p *Permutation) Position(key string) (pos uint64, ok bool) {
	a, b, ok := p.halves(key)
	if !ok {
		return 0, false
	}
	s := scratchPool.Get().(*scratch)
	a, b = p.feistel.decrypt(s, a, b)
	scratchPool.Put(s)
	return a*p.feistel.right + b, true
}

// Canonical returns key as AppendKey spells it. The two differ only in a case-insensitive
// space, and only then does Canonical allocate. ok is false if key is not in the space.
func (p *Permutation) Canonical(key string) (canonical string, ok bool) {
	if _, _, ok := p.halves(key); !ok {
		return "", false
	}

	for i := range len(key) {
		if p.fold[key[i]] != key[i] {
			folded := []byte(key)
			for i, c := range folded {
				folded[i] = p.fold[c]
			}
			return string(folded), true
		}
	}

	return key, true
}

// halves returns the two halves of the numeral string between prefix and check character.
func (p *Permutation) halves(key string) (a, b uint64, ok bool) {
	body, ok := p.body(key)
	if !ok {
		return 0, 0, false
	}
	half := p.space.Length / 2
	a, okA := p.number(body[:half])
	b, okB := p.number(body[half:])
	return a, b, okA && okB && (!p.space.Check || p.isCheckCharacter(body, key[p.length-1]))
}

// body returns key without its prefix and check character. ok is false if the length or the
// prefix is wrong.
func (p *Permutation) body(key string) (body string, ok bool) {
	from := len(p.space.Prefix)
	if len(key) != p.length {
		return "", false
	}
	for i := range from {
		if p.fold[key[i]] != p.space.Prefix[i] {
			return "", false
		}
	}
	return key[from : from+p.space.Length], true
}

// isCheckCharacter reports whether c is the check character of the body.
func (p *Permutation) isCheckCharacter(body string, c byte) bool {
	return p.space.Alphabet[p.checkDigit(body)] == p.fold[c]
}

// Fault returns a text that says why key is not in the space, or "" if it is. The texts are
// replicated; do not change them.
func (p *Permutation) Fault(key string) string {
	if len(key) != p.length {
		return fmt.Sprintf("it has %d characters, keys have %d", len(key), p.length)
	}

	body, ok := p.body(key)
	if !ok {
		return fmt.Sprintf("keys begin with %s", p.space.Prefix)
	}

	for _, c := range []byte(key[len(p.space.Prefix):]) {
		if p.value[c] == notInAlphabet {
			return fmt.Sprintf("%q is not in the alphabet", c)
		}
	}

	if p.space.Check && !p.isCheckCharacter(body, key[p.length-1]) {
		return "the check character is wrong: something in it is mistyped"
	}
	return ""
}

// split writes the halves of count consecutive positions to the lanes (algorithm 7, step 2: A =
// X[1..u], B = X[u+1..n]).
func (p *Permutation) split(s *scratch, from uint64, count int) {
	right := p.feistel.right
	a, b := from/right, from%right
	for k := range count {
		s.a[k], s.b[k] = a, b
		if b++; b == right {
			a, b = a+1, 0
		}
	}
}

// spell writes the prefix, A || B (STR, algorithm 3) and the check character to key.
func (p *Permutation) spell(key []byte, a, b uint64) {
	dst := key
	if p.length != p.space.Length {
		dst = key[copy(key, p.space.Prefix):]
	}

	half := p.space.Length / 2
	for i := p.space.Length - 1; i >= half; i-- {
		dst[i], b = p.lastCharacter(b)
	}

	for i := half - 1; i >= 0; i-- {
		dst[i], a = p.lastCharacter(a)
	}

	if p.space.Check {
		dst[p.space.Length] = p.space.Alphabet[p.checkDigit(string(dst[:p.space.Length]))]
	}
}

func (p *Permutation) lastCharacter(number uint64) (c byte, rest uint64) {
	rest, numeral := p.radix.divide(number)
	return p.space.Alphabet[numeral], rest
}

// number returns the value of a numeral string (NUM_radix, algorithm 1).
func (p *Permutation) number(numerals string) (number uint64, ok bool) {
	for i := range len(numerals) {
		digit := p.value[numerals[i]]
		if digit == notInAlphabet {
			return 0, false
		}
		number = number*p.radix.n + uint64(digit)
	}
	return number, true
}
