package spacerow

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Crockford's alphabet defines how to read what people type: O is 0, I and L are 1, and hyphens
// only group the characters. Only reads apply these rules. Commands contain the key as it was
// issued, and an alias keeps its spelling.

// Speller corrects the spelling of typed keys. It is immutable. The zero value changes no text.
type Speller struct {
	all       []*keyspace.Permutation
	index     Index
	crockford []*keyspace.Permutation
}

// NewSpeller returns the Speller of all key spaces. index is their Index.
func NewSpeller(all []*keyspace.Permutation, index Index) Speller {
	return Speller{all, index, slices.DeleteFunc(slices.Clone(all), func(p *keyspace.Permutation) bool {
		return !isCrockford(p.Space())
	})}
}

// Respell returns the canonical spelling of a typed key. It returns the text unchanged if it is
// a key already, matches no key, or is ambiguous.
func (s Speller) Respell(text string) string {
	if len(s.crockford) == 0 || slices.ContainsFunc(s.index.Candidates(text), func(i int) bool {
		return s.all[i].Space().Contains(text)
	}) {
		return text
	}

	meant := text
	for _, p := range s.crockford {
		key, ok := p.Canonical(readCrockford(p.Space(), text))
		if ok && meant != text {
			return text
		}
		if ok {
			meant = key
		}
	}

	return meant
}

// Locate returns the length of a key space that fits a typed text, and the text respelled for
// that length. If none fits, it returns the last length. It does not check that the key is
// valid.
func Locate(lengths []Length, text string) (in Length, key string) {
	in = lengths[len(lengths)-1]
	for _, length := range lengths {
		s := length.Perm.Space()
		if isCrockford(s) {
			if key := readCrockford(s, text); key != "" {
				return length, key
			}
		}
		if s.KeyLength() == len(text) {
			in = length
		}
	}

	return in, text
}

func isCrockford(s keyspace.Space) bool {
	return strings.EqualFold(s.Alphabet, keyspace.Alphabets["crockford32"])
}

// readCrockford applies Crockford's rules to a text, without changing the case of its letters.
// It returns "" if the prefix or the length does not fit the key space.
func readCrockford(s keyspace.Space, text string) string {
	for _, want := range []byte(s.Prefix) {
		if want == '-' {
			continue
		}
		text = strings.TrimLeft(text, "-")
		if text == "" ||
			digitFor(text[0]) != digitFor(want) && !(s.CaseInsensitive && strings.EqualFold(text[:1], string(want))) {
			return ""
		}
		text = text[1:]
	}

	if len(s.Prefix)+len(text)-strings.Count(text, "-") != s.KeyLength() {
		return ""
	}

	key := append(make([]byte, 0, s.KeyLength()), s.Prefix...)
	for _, c := range []byte(text) {
		if c != '-' {
			key = append(key, digitFor(c))
		}
	}
	return string(key)
}

// digitFor returns the digit that a letter looks like, or else the character itself.
func digitFor(c byte) byte {
	switch c {
	case 'O', 'o':
		return '0'
	case 'I', 'i', 'L', 'l':
		return '1'
	}
	return c
}
