package spacerow

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// This file corrects typing mistakes in keys that use Crockford's base 32 alphabet: O is read as 0, I and L
// are read as 1, and hyphens are ignored.
//
// There are two entry points. The state machine calls Locate when it applies a command that bans keys or
// changes a voucher code. For links, the API calls Speller.Respell before it submits the command, because the
// state machine does not correct the keys of links. A key that a user chose for a link is never corrected.

// Speller corrects the spelling of typed keys. It is immutable. The zero value changes no text.
type Speller struct {
	all       []*keyspace.Permutation
	index     Index
	crockford []*keyspace.Permutation
}

// NewSpeller returns a Speller, which corrects typing mistakes in keys that use Crockford's base 32 alphabet.
//
// Pass the key spaces of every alphabet, not only Crockford's. Otherwise the Speller could mistake a valid key
// of another alphabet for a typo, and change it. index must be NewIndex(all).
func NewSpeller(all []*keyspace.Permutation, index Index) Speller {
	crockford := slices.DeleteFunc(slices.Clone(all), func(perm *keyspace.Permutation) bool {
		return !isCrockford(perm.Space())
	})
	return Speller{all: all, index: index, crockford: crockford}
}

// Respell returns the key that a person meant to type. It only corrects keys in Crockford's base 32 alphabet,
// which has no O, I or L: O becomes 0, I and L become 1, and extra hyphens are dropped.
//
// Respell returns text unchanged if text is a valid key already. It also does so if the correction gives no
// valid key, or gives valid keys in two key spaces.
func (s Speller) Respell(text string) string {
	if len(s.crockford) == 0 || s.isKey(text) {
		return text
	}

	meant := text
	for _, perm := range s.crockford {
		key, ok := perm.Canonical(readCrockford(perm.Space(), text))
		if !ok {
			continue
		}
		if meant != text {
			// The text fits two key spaces.
			return text
		}
		meant = key
	}
	return meant
}

// isKey reports whether a text, without any correction, has the form of some key space's keys.
func (s Speller) isKey(text string) bool {
	for _, i := range s.index.Candidates(text) {
		if s.all[i].Space().Contains(text) {
			return true
		}
	}
	return false
}

// Locate picks the tier (the keys of one length) that fits the length of a typed key. It also returns the
// key, with typing mistakes corrected if the key space uses Crockford's base 32 alphabet.
//
// Locate never fails: if no tier fits, it returns the last one. So the caller must still validate the key
// with the tier's Perm.
func Locate(tiers []Tier, text string) (_ Tier, key string) {
	best := tiers[len(tiers)-1]
	for _, tier := range tiers {
		space := tier.Perm.Space()
		if isCrockford(space) {
			if key := readCrockford(space, text); key != "" {
				return tier, key
			}
		}
		if space.KeyLength() == len(text) {
			best = tier
		}
	}
	return best, text
}

func isCrockford(s keyspace.Space) bool {
	return strings.EqualFold(s.Alphabet, keyspace.Alphabets["crockford32"])
}

// readCrockford corrects typing mistakes in a key that uses Crockford's base 32 alphabet. It drops hyphens, and
// replaces O with 0, and I and L with 1. The key space's prefix is always returned in its configured spelling.
// For example, with the prefix "GO-", the text "G0AB-Ol" becomes "GO-AB01".
//
// readCrockford returns "" if the text lacks the prefix, or if the corrected key has the wrong length.
func readCrockford(space keyspace.Space, text string) string {
	body, ok := cutTypedPrefix(space, text)
	if !ok {
		return ""
	}
	if len(space.Prefix)+len(body)-strings.Count(body, "-") != space.KeyLength() {
		return ""
	}

	key := make([]byte, 0, space.KeyLength())
	key = append(key, space.Prefix...)
	for _, c := range []byte(body) {
		if c != '-' {
			key = append(key, digitFor(c))
		}
	}
	return string(key)
}

// cutTypedPrefix returns the text after the prefix of a key space. It ignores hyphens, and
// accepts characters that look like those of the prefix.
func cutTypedPrefix(space keyspace.Space, text string) (body string, ok bool) {
	for _, want := range []byte(space.Prefix) {
		if want == '-' {
			continue
		}

		text = strings.TrimLeft(text, "-")
		if text == "" {
			return "", false
		}

		matches := digitFor(text[0]) == digitFor(want) ||
			space.CaseInsensitive && strings.EqualFold(text[:1], string(want))
		if !matches {
			return "", false
		}
		text = text[1:]
	}
	return text, true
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
