package keyfile

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Form is what the keys of a key space look like.
type Form struct {
	space   keyspace.Space // with the shortest length
	longest int            // length, as in Space

	redeemable bool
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
		longest:    k.Length,
		redeemable: k.Redeemable,
	}
	if len(k.Lengths) > 0 {
		f.space.Length = k.Lengths[0].Length
	}

	if k.Grows || k.GrowthBlocked != "" {
		longer := f.space
		for longer.Length = k.Length + 1; longer.Validate() == nil; longer.Length++ {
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

// resembles reports whether a text is a key, or what has become of one.
func (f Form) resembles(text string) bool {
	if f.fits(text) {
		return true
	}

	switch f.diagnose(text) {
	case wrongCase, noPrefix:
		return true
	case noZeros, formatted: // few keys of an alphabet with letters are numbers
		return digitsOnly.MatchString(f.space.Alphabet)
	}
	return false
}

var (
	digitsOnly = regexp.MustCompile(`^\d+$`)
	// formattedNumber matches 1.2E+5, 123456.0 and 123,456.
	formattedNumber = regexp.MustCompile(`^(\d([.,]\d+)?[eE]\+\d+|\d{4,}[.,]0+|\d{1,3}([.,' \x{a0}\x{202f}]\d{3})+)$`)
)

// diagnose returns what has probably made a key into this text, which does not fit.
func (f Form) diagnose(text string) cause {
	prefix := f.space.Prefix
	missing := f.space.KeyLength() - len(text)
	switch {
	case f.redeemable && f.mayForgive(text) && !formattedNumber.MatchString(text): // 12345.0 is not 123450
		return unknown
	case f.fits(strings.ToUpper(text)), f.fits(strings.ToLower(text)), f.fitsWithPrefixInOtherCase(text):
		return wrongCase
	case prefix != "" && f.fits(prefix+text):
		return noPrefix
	case missing > 0 && digitsOnly.MatchString(text) && f.hasNumbers() && f.fits(strings.Repeat("0", missing)+text):
		return noZeros
	case f.hasNumbers() && formattedNumber.MatchString(text):
		return formatted
	case slices.ContainsFunc(words(text), f.fits):
		return amongOthers
	}

	return unknown
}

func (f Form) fitsWithPrefixInOtherCase(text string) bool {
	prefix := f.space.Prefix
	return len(text) > len(prefix) && strings.EqualFold(text[:len(prefix)], prefix) && f.fits(prefix+text[len(prefix):])
}

// hasNumbers reports whether a spreadsheet takes some keys for numbers.
func (f Form) hasNumbers() bool {
	return strings.Contains(f.space.Alphabet, "0") && strings.Trim(f.space.Prefix, "0123456789") == ""
}

// words splits a text at the characters that no key contains.
func words(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return !strings.ContainsRune(keyspace.Base62+"_-", c) })
}
