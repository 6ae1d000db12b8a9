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
	// keyChars are all characters that a key can have.
	keyChars = keyspace.Base62 + "_-"

	// literalPrefix marks an alphabet whose characters are taken literally.
	literalPrefix = "chars:"

	// longestName is the length up to which a text may be a misspelled name, rather than a list
	// of characters.
	longestName = 15
)

// parseAlphabet returns the characters of the alphabet that text describes. The text can be a name
// ("base58"), characters and ranges ("a-z0-9_"), or "chars:" followed by literal characters ("chars:xyz").
//
// The alphabet of a key space can never change, so parseAlphabet refuses an ambiguous text. For example, it
// refuses "base85", which is probably a mistyped name and not the six characters b, a, s, e, 8 and 5.
//
// Only the resulting characters go into the raft log. So a new release can change these rules, and all nodes
// still apply the same commands.
func parseAlphabet(text string) (string, error) {
	if text == "" {
		// Space.Validate reports the missing alphabet.
		return "", nil
	}
	if chars, ok := strings.CutPrefix(text, literalPrefix); ok {
		return chars, nil
	}
	if chars, ok := keyspace.Alphabets[text]; ok {
		return chars, nil
	}

	if !consistsOf(text, keyChars) {
		return "", alphabetError(text, "has characters other than A-Z a-z 0-9 _ -")
	}
	if looksLikeName(text) {
		return "", alphabetError(text, "is not a known name")
	}

	chars, err := expandRanges(text)
	if err != nil {
		return "", err
	}
	if c := firstDuplicate(chars); c != 0 {
		return "", alphabetError(text, fmt.Sprintf("repeats %q", c))
	}
	return chars, nil
}

// alphabetError says what is wrong with the text of an alphabet, and what to write instead.
func alphabetError(text, fault string) error {
	names := slices.Sorted(maps.Keys(keyspace.Alphabets))
	advice := "want " + strings.Join(names, ", ") + ", or characters and ranges such as A-Z2-7"

	validAsLiteral := consistsOf(text, keyChars) && firstDuplicate(text) == 0
	if validAsLiteral {
		advice += fmt.Sprintf("; for exactly these %d characters, write %s%s",
			len(text), literalPrefix, text)
	}

	return fmt.Errorf("alphabet %.80q %s: %s", text, fault, advice)
}

// consistsOf reports whether every character of text is one of chars.
func consistsOf(text, chars string) bool { return strings.Trim(text, chars) == "" }

// expandRanges replaces ranges such as a-f with their characters. It refuses what looks like a
// mistaken range, such as 9-0.
func expandRanges(text string) (string, error) {
	// An admin may list all characters in random order, and the hyphen among them can then stand
	// anywhere. So a single hyphen in a long text need not be a mistaken range.
	mayBeShuffled := len(text) > longestName && strings.Count(text, "-") <= 1

	var chars []byte
	for i := 0; i < len(text); {
		switch {
		case startsRange(text, i):
			for c := text[i]; c <= text[i+2]; c++ {
				chars = append(chars, c)
			}
			i += len("a-z")
		case isInnerHyphen(text, i) && !mayBeShuffled:
			return "", alphabetError(text, "has "+text[i-1:i+2]+", which is not a range")
		default:
			chars = append(chars, text[i])
			i++
		}
	}
	return string(chars), nil
}

// startsRange reports whether an ascending range within one class of characters starts at text[i].
func startsRange(text string, i int) bool {
	if !isInnerHyphen(text, i+1) {
		return false
	}

	first, last := text[i], text[i+2]
	return classOf(first) == classOf(last) && first < last
}

// isInnerHyphen reports whether text[i] is a hyphen between letters or digits.
func isInnerHyphen(text string, i int) bool {
	hasNeighbors := i > 0 && i+1 < len(text)
	if !hasNeighbors || text[i] != '-' {
		return false
	}
	return classOf(text[i-1]) != other && classOf(text[i+1]) != other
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

// charClass tells digits and the letters of each case apart.
type charClass int

const (
	other charClass = iota
	digit
	upper
	lower
)

func classOf(c byte) charClass {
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

// orderedName matches names whose letters happen to be in order.
var orderedName = regexp.MustCompile(`^(` + strings.Join([]string{
	`[A-Z][a-z]{2,}\d*`,         // a capitalized word
	`[A-Za-z]?[1-9]\d`,          // a size, such as 62 or b58
	`(?i:az|af|09)+`,            // ranges without their hyphens
	`(?i:any|bin|bits?|int)\d*`, // a few common words
}, "|") + `)$`)

// looksLikeName reports whether text is probably a mistyped name of an alphabet, such as "hexa" for "hex",
// rather than a list of the alphabet's characters.
//
// People list letters in alphabetical order, as in "abcdef", while the letters of a word are rarely in order.
// So a short text counts as a name if its letters are out of order. The pattern orderedName catches likely
// names whose letters happen to be in order, such as "b58".
func looksLikeName(text string) bool {
	if len(text) > longestName {
		return false
	}
	return !lettersAreInOrder(text) || orderedName.MatchString(text)
}

// lettersAreInOrder reports whether the letters of each case are in alphabetical order.
func lettersAreInOrder(text string) bool {
	var lastOfClass [lower + 1]byte
	for _, c := range []byte(text) {
		class := classOf(c)
		isLetter := class == upper || class == lower
		if isLetter && c < lastOfClass[class] {
			return false
		}
		lastOfClass[class] = c
	}
	return true
}
