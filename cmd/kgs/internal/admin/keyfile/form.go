package keyfile

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// Form is what the keys of a key space look like.
type Form struct {
	space   keyspace.Space // with the shortest length
	current int            // length, as in Space
	longest int            // length that it may grow to

	redeemable    bool
	noLeadingZero bool
	padsZeros     bool // integers stand for keys
}

// FormOf returns the form of a key space's keys, including the lengths that it has had or may
// grow to.
func FormOf(k client.Keyspace) Form {
	f := Form{
		space: keyspace.Space{
			Alphabet:        k.Alphabet,
			Length:          k.Length,
			Prefix:          k.Prefix,
			Check:           k.Check,
			CaseInsensitive: k.AnyCase,
		},
		current:       k.Length,
		longest:       k.Length,
		redeemable:    k.Redeemable,
		noLeadingZero: k.NoLeadingZero,
	}
	if len(k.Lengths) > 0 {
		f.space.Length = k.Lengths[0].Length
	}

	if k.Grows || k.GrowthBlocked != "" {
		longer := f.space
		for longer.Length = k.Length + 1; longer.ValidateShort() == nil; longer.Length++ {
			f.longest = longer.Length
		}
	}
	return f
}

// fits reports whether a text has the form of a key. It leaves the check character to the cluster.
func (f Form) fits(text string) bool {
	space := f.space
	space.Length += len(text) - space.KeyLength()
	return space.Length >= f.space.Length && space.Length <= f.longest && space.Contains(text)
}

// Accepts reports whether a text is an intact key, in any spelling that the cluster may accept.
func (f Form) Accepts(text string) bool {
	return (f.fits(text) || f.mayForgive(text)) && !f.isTooShort(text)
}

// isClearlyKey reports whether a cell is a key, and not a word or a number that fits by chance.
func (f Form) isClearlyKey(cell string) bool {
	cell = f.pad(cell)
	return f.Accepts(cell) && !f.fitsByChance(cell)
}

// isEmpty reports whether a cell has no value. NULL can be a key of four characters.
func (f Form) isEmpty(cell string) bool {
	return cell == "" || cell == `\N` || strings.EqualFold(cell, "NULL") && !f.Accepts(cell)
}

func (f Form) mayGrow() bool { return f.longest > f.space.Length }

// extraLength returns by how many characters a key is longer than those that the key space issues now.
func (f Form) extraLength(key string) int {
	return len(key) - (f.space.KeyLength() + f.current - f.space.Length)
}

// mayBeDamagedKey reports whether a text is no key in any spelling, but may have been made from one.
func (f Form) mayBeDamagedKey(text string) bool {
	return !f.Accepts(text) && (f.diagnose(text) != unknown || f.hasNumberIn(text))
}

// resembles reports whether a text is a key, or what has become of one.
func (f Form) resembles(text string) bool {
	if f.Accepts(text) || f.isTooShort(text) || f.hasOtherPrefix(text) {
		return true
	}

	switch f.diagnose(text) {
	case wrongCase, noPrefix, inURL:
		return true
	case noZeros, formatted: // few keys of an alphabet with letters are numbers
		return f.isNumeric()
	}
	return false
}

// diagnose returns what has probably made a key into this text, which does not fit.
func (f Form) diagnose(text string) cause {
	prefix := f.space.Prefix
	missing := f.space.KeyLength() - len(text)
	switch {
	case f.hasNumbers() && rowfile.IsDecimal(text):
		return formatted
	case f.redeemable && f.mayForgive(text):
		return unknown
	case f.fits(strings.ToUpper(text)), f.fits(strings.ToLower(text)), f.fitsWithPrefixInOtherCase(text):
		return wrongCase
	case prefix != "" && f.fits(prefix+text):
		return noPrefix
	case missing > 0 && isDigits(text) && f.hasNumbers() && f.fits(strings.Repeat("0", missing)+text):
		return noZeros
	case f.hasNumbers() && rowfile.IsGrouped(text):
		return formatted
	case f.keyInURL(text) != "":
		return inURL
	case slices.ContainsFunc(words(text), f.fits):
		return amongOthers
	}

	return unknown
}

func (f Form) fitsWithPrefixInOtherCase(text string) bool {
	prefix := f.space.Prefix
	return len(text) > len(prefix) && strings.EqualFold(text[:len(prefix)], prefix) && f.fits(prefix+text[len(prefix):])
}

// keyInURL returns the key at the end of a short URL, or "". A plain word does not count, because
// many other URLs end with one.
func (f Form) keyInURL(text string) string {
	path, _, _ := strings.Cut(text, "?")
	path = strings.TrimSuffix(path, "/")
	slash := strings.LastIndexByte(path, '/')
	last := path[slash+1:]

	if slash < 0 || !f.fits(last) || f.isRatherAWord(last) {
		return ""
	}
	return last
}

var plainWord = lazy.Regexp(`^\pL\p{Ll}+$`)

// isRatherAWord reports whether a text is written like a word, although few keys are.
func (f Form) isRatherAWord(text string) bool {
	hasUpperCase := f.space.Alphabet != strings.ToLower(f.space.Alphabet)
	return hasUpperCase && plainWord().MatchString(text)
}

// fitsByChance reports whether a text fits, but is a word or a number although few keys are.
func (f Form) fitsByChance(text string) bool {
	return f.fits(text) && (f.isRatherAWord(text) || isDigits(text) && !f.isNumeric())
}

// words splits a text at the characters that no key contains.
func words(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return !strings.ContainsRune(keyspace.Base62+"_-", c) })
}
