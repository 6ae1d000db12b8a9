package keyfile

import (
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// mayForgive reports whether text may be another spelling of a key, which the cluster would accept. An example is a
// voucher code that is printed in groups. The cluster accepts other spellings only for voucher codes, and for keys in
// Crockford's alphabet. mayForgive is more lenient than the cluster, so the cluster may still refuse the text.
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
