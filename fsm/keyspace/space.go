package keyspace

import (
	"errors"
	"fmt"
	"strings"
)

const (
	urlSafe   = Base62 + "_-"
	upperCase = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	lowerCase = "abcdefghijklmnopqrstuvwxyz"
	minRadix  = 2
	maxRadix  = 64
	maxLength = 64
)

// ErrInvalidSpace is wrapped by every error of [Space.Validate].
var ErrInvalidSpace = errors.New("invalid key space")

// Space defines the format of keys. A key consists of Prefix, then Length characters of Alphabet, and then a
// check character if Check is set. The order of the characters in Alphabet matters: "abc" and "cba" give
// different keys for the same numbers.
type Space struct {
	Alphabet string // 2 to 64 distinct characters of A-Z a-z 0-9 _ -
	Length   int    // variable characters in a key, 1 to 64
	Prefix   string // characters of A-Z a-z 0-9 _ -
	Check    bool   // append a check character: Luhn mod N over the variable characters

	// CaseInsensitive accepts the letters of a key in either case. The letters of Alphabet and
	// Prefix must all have the same case; generated keys use it.
	CaseInsensitive bool

	// NoLeadingZero leaves out the keys whose first variable character is 0, so that keys of digits
	// keep their length as numbers. Alphabet must begin with 0.
	NoLeadingZero bool
}

// KeyLength returns the total length of a key.
func (s Space) KeyLength() int {
	n := len(s.Prefix) + s.Length
	if s.Check {
		n++
	}
	return n
}

// charsAt returns the characters that a key may have at index i, which must be below KeyLength.
func (s Space) charsAt(i int) string {
	if i < len(s.Prefix) {
		return s.Prefix[i : i+1]
	}
	if i == len(s.Prefix) && s.NoLeadingZero {
		return strings.TrimPrefix(s.Alphabet, "0")
	}
	return s.Alphabet
}

// acceptedAt is charsAt with both cases of each letter, if the space is case-insensitive.
func (s Space) acceptedAt(i int) string {
	chars := s.charsAt(i)
	if s.CaseInsensitive {
		return strings.ToUpper(chars) + strings.ToLower(chars)
	}
	return chars
}

// canonicalCase converts c to the case that keys use, if the space is case-insensitive.
func (s Space) canonicalCase(c byte) byte {
	if !s.CaseInsensitive {
		return c
	}

	if 'a' <= c && c <= 'z' && s.hasUpper() {
		return c - 'a' + 'A'
	}
	if 'A' <= c && c <= 'Z' && !s.hasUpper() {
		return c - 'A' + 'a'
	}
	return c
}

func (s Space) hasUpper() bool { return strings.ContainsAny(s.Alphabet+s.Prefix, upperCase) }
func (s Space) hasLower() bool { return strings.ContainsAny(s.Alphabet+s.Prefix, lowerCase) }

// Meets reports whether two spaces could issue the same key. It returns true if their keys are equally long, and at
// each place in the key, some character is allowed by both spaces. Meets does not verify check characters, so it
// may return true although no string is valid in both spaces.
func (s Space) Meets(other Space) bool {
	if s.KeyLength() != other.KeyLength() {
		return false
	}

	// Most pairs differ in their prefixes, and comparing those allocates nothing.
	for i := range min(len(s.Prefix), len(other.Prefix)) {
		if lower(s.Prefix[i]) != lower(other.Prefix[i]) {
			return false
		}
	}

	for i := range s.KeyLength() {
		if !strings.ContainsAny(s.acceptedAt(i), other.acceptedAt(i)) {
			return false
		}
	}
	return true
}

// Validate reports all faults of s in one error, which wraps [ErrInvalidSpace]. The methods of
// an invalid Space do not panic, but their results have no meaning. Do not change the texts of the
// errors: they become part of replicated results, which must be equal on all nodes.
func (s Space) Validate() error { return s.validate(true) }

// ValidateShort is Validate for a space that must not be a long form.
func (s Space) ValidateShort() error { return s.validate(false) }

func (s Space) validate(allowLong bool) error {
	radix, faults := s.alphabetFaults()

	lengthOK := s.Length >= 1 && s.Length <= maxLength
	if !lengthOK {
		faults = append(faults, fmt.Sprintf("length is %d: choose 1 to %d", s.Length, maxLength))
	}
	if radix >= minRadix && lengthOK {
		faults = append(faults, sizeFaults(radix, s.Length, allowLong)...)
	}

	// Trim leaves something only if the prefix has a character that is not URL-safe.
	if strings.Trim(s.Prefix, urlSafe) != "" {
		faults = append(faults, fmt.Sprintf("prefix is %.80q: use only A-Z a-z 0-9 _ -", s.Prefix))
	}
	if lengthOK && s.KeyLength() > maxLength {
		faults = append(faults, fmt.Sprintf(
			"a key has %d characters in all: shorten the prefix or the length, %d is the most",
			s.KeyLength(), maxLength))
	}

	if s.Check && radix%2 != 0 {
		faults = append(faults, fmt.Sprintf(
			"alphabet has %d characters: a check character finds mistakes only in an even number: add or remove one",
			radix))
	}
	if s.CaseInsensitive && s.hasUpper() && s.hasLower() {
		faults = append(faults, "case-insensitive keys cannot have letters of both cases: "+
			"choose an alphabet of one, as crockford32 or lowercase, and the prefix in the same")
	}
	if s.NoLeadingZero && !strings.HasPrefix(s.Alphabet, "0") {
		faults = append(faults, "keys without a leading zero need an alphabet that begins with 0, such as digits")
	}

	if len(faults) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrInvalidSpace, strings.Join(faults, "; "))
}

// alphabetFaults returns what is wrong with the alphabet. It also returns the number of
// distinct valid characters, so that Validate can still check the size.
func (s Space) alphabetFaults() (radix int, faults []string) {
	var count [256]int
	var unsafe, repeated []byte // each faulty character once
	for i := range len(s.Alphabet) {
		c := s.Alphabet[i]
		count[c]++

		safe := strings.IndexByte(urlSafe, c) >= 0
		switch {
		case safe && count[c] == 1:
			radix++
		case safe && count[c] == 2:
			repeated = append(repeated, c)
		case !safe && count[c] == 1:
			unsafe = append(unsafe, c)
		}
	}

	if len(unsafe) > 0 {
		faults = append(faults, fmt.Sprintf("alphabet contains %q: use only A-Z a-z 0-9 _ -", unsafe))
	}
	if len(repeated) > 0 {
		faults = append(faults, fmt.Sprintf("alphabet repeats %q: give each character once", repeated))
	}
	if radix < minRadix {
		faults = append(faults, fmt.Sprintf("alphabet has %d usable characters: give at least %d",
			radix, minRadix))
	}

	return radix, faults
}

// Contains reports whether key has the length, the prefix and only characters of this space. It
// does not check the check character.
func (s Space) Contains(key string) bool {
	if len(key) != s.KeyLength() {
		return false
	}
	for i := range len(key) {
		if strings.IndexByte(s.acceptedAt(i), key[i]) < 0 {
			return false
		}
	}
	return true
}
