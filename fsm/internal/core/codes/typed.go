package codes

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
)

// signs are the only characters of keys that are neither letters nor digits.
const signs = "-_"

var dropSigns = strings.NewReplacer("-", "", "_", "")

// Respell returns the code that a typed text means. If it means none, it returns false and the closest reading, so that
// a refusal names the real mistake. Whether a code is issued plays no part, so one text is one guess.
//
// Commands must not call it, because Unicode's tables differ between builds.
func Respell(lengths []spacerow.Length, text string) (_ string, ok bool) {
	if len(lengths) == 0 {
		return text, false
	}
	if code, ok := canonical(lengths, text); ok {
		return code, true
	}
	form := lengths[0].Perm.Space()
	text = strings.Map(plain, norm.NFKC.String(text))
	body, ok := cutPrefix(text, form.Prefix)
	if !ok {
		return text, false
	}
	body = strings.Map(func(r rune) rune { return inAlphabet(form.Alphabet, r) }, body)
	if code, ok := canonical(lengths, form.Prefix+body); ok {
		return code, true
	}
	// An alphabet can have signs. They only group the characters if no code has room for any of them.
	if code, ok := canonical(lengths[len(lengths)-1:], form.Prefix+dropSigns.Replace(body)); ok {
		return code, true
	}
	return form.Prefix + body, false
}

func canonical(lengths []spacerow.Length, text string) (code string, ok bool) {
	for _, length := range lengths {
		if code, ok = length.Perm.Canonical(text); ok {
			break
		}
	}
	return code, ok
}

// plain maps dashes and digits to ASCII, and drops other punctuation and all that is invisible.
func plain(r rune) rune {
	switch {
	case r == '_':
		return r
	case unicode.Is(unicode.Dash, r), r == '\u30fc': // what the hyphen key types in Japanese
		return '-'
	case unicode.IsDigit(r):
		zero := r // each script has its ten digits in a row
		for unicode.IsDigit(zero - 1) {
			zero--
		}
		return '0' + (r-zero)%10
	case unicode.In(r, unicode.Z, unicode.P, unicode.Cc, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point):
		return -1
	}
	return r
}

// cutPrefix returns the text after a prefix, whose signs may be missing.
func cutPrefix(text, prefix string) (body string, ok bool) {
	for _, want := range prefix {
		if strings.ContainsRune(signs, want) {
			text = strings.TrimPrefix(text, string(want))
			continue
		}
		text = strings.TrimLeft(text, signs)
		if text == "" || inAlphabet(string(want), rune(text[0])) != want {
			return "", false
		}
		text = text[1:]
	}
	return text, true
}

// inAlphabet returns the only character of an alphabet that r can stand for, or else r. It drops the signs that the
// alphabet lacks.
func inAlphabet(alphabet string, r rune) rune {
	if strings.ContainsRune(alphabet, r) {
		return r
	}
	if strings.ContainsRune(signs, r) {
		return -1
	}
	var cases string
	if alphabet == strings.ToUpper(alphabet) || alphabet == strings.ToLower(alphabet) {
		cases = string([]rune{r, unicode.ToUpper(r), unicode.ToLower(r)})
	}
	for _, alike := range []string{cases, "0Oo", "1IiLl"} {
		at := strings.IndexAny(alphabet, alike)
		if strings.ContainsRune(alike, r) && at >= 0 && at == strings.LastIndexAny(alphabet, alike) {
			return rune(alphabet[at])
		}
	}
	return r
}
