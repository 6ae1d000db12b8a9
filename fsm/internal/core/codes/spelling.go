package codes

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
)

// separators are the only characters of keys that are neither letters nor digits.
const separators = "-_"

var dropSeparators = strings.NewReplacer("-", "", "_", "")

// Respell corrects typing mistakes in a voucher code, and returns the code as kgs would spell it. If the
// corrected text is still malformed, Respell returns that text and false, so that an error message can name
// the remaining mistake.
//
// Respell does not look at which codes are issued. If it tried several corrections and picked the one that is an
// issued code, an attacker could test several guesses with one request.
//
// The state machine must not call Respell while it applies a command. Respell uses Unicode tables, which
// differ between builds, so the nodes could get different results.
func Respell(tiers []spacerow.Tier, text string) (_ string, ok bool) {
	if len(tiers) == 0 {
		return text, false
	}
	if code, ok := canonical(tiers, text); ok {
		return code, true
	}

	// Remove what keyboards and word processors add, and then read look-alike characters as
	// those of the alphabet.
	form := tiers[0].Perm.Space()
	text = strings.Map(normalizeRune, norm.NFKC.String(text))
	body, ok := cutPrefix(text, form.Prefix)
	if !ok {
		return text, false
	}

	body = strings.Map(func(r rune) rune { return toAlphabet(form.Alphabet, r) }, body)
	if code, ok := canonical(tiers, form.Prefix+body); ok {
		return code, true
	}

	// The alphabet may contain separators. Dropping them is only safe if the rest is as long as
	// the longest codes: otherwise it could turn a long code into another, shorter one.
	longest := tiers[len(tiers)-1:]
	if code, ok := canonical(longest, form.Prefix+dropSeparators.Replace(body)); ok {
		return code, true
	}
	return form.Prefix + body, false
}

// canonical returns a text in the case in which codes are issued. ok is false if the text is a
// key of none of the tiers.
func canonical(tiers []spacerow.Tier, text string) (code string, ok bool) {
	for _, tier := range tiers {
		if code, ok := tier.Perm.Canonical(text); ok {
			return code, true
		}
	}
	return "", false
}

// normalizeRune maps dashes and digits to ASCII. For other punctuation and invisible characters it
// returns -1, so that strings.Map drops them. It keeps the underscore, which codes may contain.
func normalizeRune(r rune) rune {
	switch {
	case r == '_':
		return r
	case unicode.Is(unicode.Dash, r), r == prolongedSoundMark:
		return '-'
	case unicode.IsDigit(r):
		return asciiDigit(r)
	case unicode.In(r, ignored...):
		return -1
	}
	return r
}

// prolongedSoundMark is what the hyphen key types in Japanese.
const prolongedSoundMark = '\u30fc'

// ignored holds the spaces, punctuation and invisible characters that a typed code may contain.
var ignored = []*unicode.RangeTable{
	unicode.Z,
	unicode.P,
	unicode.Cc,
	unicode.Cf,
	unicode.Variation_Selector,
	unicode.Other_Default_Ignorable_Code_Point,
}

// asciiDigit converts a digit of any script to ASCII. Each script has its ten digits in a row,
// so the value is the distance from its zero. Some such rows adjoin, hence the remainder.
func asciiDigit(digit rune) rune {
	zero := digit
	for unicode.IsDigit(zero - 1) {
		zero--
	}
	return '0' + (digit-zero)%10
}

// cutPrefix returns what follows a key space's prefix in a typed text. The text may omit the
// prefix's separators or add others, and may have a look-alike or the other case for a character.
func cutPrefix(text, prefix string) (body string, ok bool) {
	for _, want := range prefix {
		if strings.ContainsRune(separators, want) {
			text = strings.TrimPrefix(text, string(want))
			continue
		}
		text = strings.TrimLeft(text, separators)
		if text == "" || toAlphabet(string(want), rune(text[0])) != want {
			return "", false
		}
		text = text[1:]
	}
	return text, true
}

// toAlphabet returns the character of the alphabet that a person probably meant by r, such as 0 for O. If the
// alphabet has no such character, or several, toAlphabet returns r. For a hyphen or an underscore that is not
// in the alphabet, it returns -1, so that strings.Map drops the character.
func toAlphabet(alphabet string, r rune) rune {
	if strings.ContainsRune(alphabet, r) {
		return r
	}
	if strings.ContainsRune(separators, r) {
		return -1
	}

	// The other case of a letter counts only if the alphabet has letters of one case.
	var bothCases string
	if alphabet == strings.ToUpper(alphabet) || alphabet == strings.ToLower(alphabet) {
		bothCases = string([]rune{r, unicode.ToUpper(r), unicode.ToLower(r)})
	}

	for _, lookAlikes := range []string{bothCases, "0Oo", "1IiLl"} {
		if !strings.ContainsRune(lookAlikes, r) {
			continue
		}

		at := strings.IndexAny(alphabet, lookAlikes)
		isOnlyOne := at >= 0 && at == strings.LastIndexAny(alphabet, lookAlikes)
		if isOnlyOne {
			return rune(alphabet[at])
		}
	}
	return r
}
