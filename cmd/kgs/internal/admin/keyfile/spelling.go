package keyfile

import (
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// mayForgive reports whether the cluster might accept text as another spelling of a key, such as a voucher code that is
// printed in groups with hyphens. The cluster accepts other spellings only for voucher codes, and for keys in
// Crockford's base32 alphabet. The check is approximate: the cluster may refuse the text even if the result is true.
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
