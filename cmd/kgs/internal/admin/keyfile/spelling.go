package keyfile

import (
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// mayForgive reports whether the cluster may accept a text that is not exactly a key, such as a voucher code
// that is printed in groups. The cluster corrects the spelling of voucher codes, and of keys in Crockford's
// alphabet. Its rules are stricter than this check, so it may still refuse the text.
func (f Form) mayForgive(text string) bool {
	if !f.redeemable && !strings.EqualFold(f.space.Alphabet, keyspace.Alphabets["crockford32"]) {
		return false
	}

	loose := f
	loose.space.Alphabet = f.simplify(f.space.Alphabet)
	loose.space.Prefix = f.simplify(f.space.Prefix)
	return loose.fits(f.simplify(text))
}

// simplify removes what spellings of one key differ in: punctuation, case, and letters that
// look like digits.
func (f Form) simplify(text string) string {
	return strings.Map(func(c rune) rune {
		switch upper := unicode.ToUpper(c); {
		case upper == 'O':
			return '0'
		case upper == 'I', upper == 'L':
			return '1'
		case unicode.IsLetter(c), unicode.IsDigit(c), strings.ContainsRune(f.space.Alphabet, c):
			return upper
		}
		return -1
	}, text)
}
