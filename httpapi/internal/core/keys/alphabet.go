package keys

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

const (
	literalPrefix = "chars:" // the characters after it are taken literally
	// longestName is the length up to which a text may be a misspelled name, rather than a list
	// of characters.
	longestName = 15
)

// parseAlphabet returns the characters of an alphabet. The text has one of three forms: a name
// such as base58, characters and ranges such as a-z0-9_, or "chars:" followed by literal
// characters.
//
// A key space is permanent, so an ambiguous text is refused. The state machine only sees the
// result, so these rules can change without a new version of the command set.
func parseAlphabet(text string) (string, error) {
	if chars, ok := strings.CutPrefix(text, literalPrefix); ok {
		return chars, nil
	}
	if named, ok := keyspace.Alphabets[text]; ok || text == "" {
		return named, nil
	}

	chars, fault := expandRanges(text)
	switch {
	case strings.Trim(text, keyChars) != "":
		fault = "has characters other than A-Z a-z 0-9 _ -"
	case looksLikeName(text):
		fault = "is not a known name"
	case fault == "":
		return chars, nil
	}

	advice := "want " + strings.Join(slices.Sorted(maps.Keys(keyspace.Alphabets)), ", ") + ", or characters and ranges such as A-Z2-7"
	if strings.Trim(text, keyChars) == "" && firstDuplicate(text) == 0 {
		advice += fmt.Sprintf("; for exactly these %d characters, write %s%s", len(text), literalPrefix, text)
	}
	return "", fmt.Errorf("alphabet %.80q %s: %s", text, fault, advice)
}

const keyChars = keyspace.Base62 + "_-"

// expandRanges replaces ranges with their characters.
func expandRanges(text string) (chars, fault string) {
	var all []byte
	for i := 0; i < len(text); i++ {
		switch from := text[i]; {
		case isInnerHyphen(text, i+1) && class(from) == class(text[i+2]) && from < text[i+2]:
			for i += 2; from <= text[i]; from++ {
				all = append(all, from)
			}
		case isInnerHyphen(text, i) && (len(text) <= longestName || strings.Count(text, "-") > 1): // a shuffled alphabet may have its one hyphen anywhere
			return "", "has " + text[i-1:i+2] + ", which is not a range"
		default:
			all = append(all, from)
		}
	}

	if c := firstDuplicate(string(all)); c != 0 {
		return "", fmt.Sprintf("repeats %q", c)
	}
	return string(all), ""
}

// isInnerHyphen reports whether text[i] is a hyphen between letters or digits.
func isInnerHyphen(text string, i int) bool {
	return i > 0 && i+1 < len(text) && text[i] == '-' && class(text[i-1]) != other && class(text[i+1]) != other
}

// firstDuplicate returns the first character that occurs twice, or 0.
func firstDuplicate(chars string) byte {
	for i := range len(chars) {
		if strings.IndexByte(chars, chars[i]) < i {
			return chars[i]
		}
	}
	return 0
}

// Classes of characters.
const (
	other = iota
	digit
	upper
	lower
)

func class(c byte) int {
	switch {
	case '0' <= c && c <= '9':
		return digit
	case 'A' <= c && c <= 'Z':
		return upper
	case 'a' <= c && c <= 'z':
		return lower
	}
	return other
}

// orderedName matches names whose letters happen to be in order: a capitalized word, a size
// such as 62 or b58, ranges without their hyphens, and a few words.
var orderedName = regexp.MustCompile(`^([A-Z][a-z]{2,}\d*|[A-Za-z]?[1-9]\d|(?i:az|af|09)+|(?i:any|bin|bits?|int)\d*)$`)

// looksLikeName reports whether a text is more likely a word than a list of characters. People
// list letters in alphabetical order, and the letters of a word are rarely in that order.
func looksLikeName(text string) bool {
	if len(text) > longestName {
		return false
	}
	var last [lower + 1]byte
	for _, c := range []byte(text) {
		if class(c) >= upper && c < last[class(c)] {
			return true
		}
		last[class(c)] = c
	}
	return orderedName.MatchString(text)
}
