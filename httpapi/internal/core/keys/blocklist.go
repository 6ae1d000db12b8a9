package keys

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// shortestWord is the shortest word that keyspace.CleanBlocklist accepts.
const shortestWord = 3

// parseBlocklist filters the admin's list of blocked words, and returns those that the key space can use. note is a
// message for the admin that says which words were dropped, and why. The parameter "space" must be a valid key space.
//
// Admins often upload a published list of offensive words. Such a list contains phrases and non-Latin words,
// and may be longer than a key space can store. Without this filter, keyspace.CleanBlocklist would refuse the
// whole list for a single bad word.
func parseBlocklist(space keyspace.Space, grows bool, list []string) (words []string, note string) {
	// An admin can let any key space grow later, so start with all words that its longest possible
	// keys could contain.
	var skipped skippedWords
	words, skipped.impossible, skipped.short = usableWords(fullyGrown(space), list, withLookAlikes)

	// If the list is too long, first drop each word that contains another word of the list. The
	// shorter word blocks those keys anyway.
	if len(words) > keyspace.MaxBlocklist {
		all := words
		words, skipped.covered = partition(all, func(word string) bool {
			return !containsAnother(word, all)
		})
	}

	// If it is still too long, drop the words that only longer keys can contain, unless the key
	// space is set to grow.
	if len(words) > keyspace.MaxBlocklist && !grows {
		words, skipped.long = partition(words, func(word string) bool {
			return canContain(space, word)
		})
	}

	// If the list is still too long, drop look-alike spellings, such as "b00t" for "boot". kgs added these
	// itself, so they must not make the admin's list fail.
	if excess := len(words) - keyspace.MaxBlocklist; excess > 0 {
		written, _, _ := usableWords(fullyGrown(space), list, asWritten)
		words, skipped.surplus = dropLookAlikes(words, written, excess)
	}

	return words, skipped.note()
}

// dropLookAlikes removes up to n look-alike spellings from a blocklist that is too long. kgs adds such spellings
// itself, for example "b00t" when the admin blocks "boot". The longest spellings are removed first, because they
// block the fewest keys.
//
// The first slice is the whole blocklist. The second slice has the words that the admin wrote, which are never
// removed, and must be sorted. The remaining blocklist is returned in sorted order.
func dropLookAlikes(words, written []string, n int) (kept, dropped []string) {
	kept, respelled := partition(words, func(word string) bool {
		_, found := slices.BinarySearch(written, word)
		return found
	})
	slices.SortStableFunc(respelled, func(a, b string) int { return len(b) - len(a) })

	n = min(n, len(respelled))
	kept = append(kept, respelled[n:]...)
	slices.Sort(kept)
	return kept, respelled[:n]
}

// usableWords returns the words of a list that can block keys: sorted, distinct and in lower
// case. It also returns the words that no key can contain, and the words that are too short.
func usableWords(space keyspace.Space, list []string, spell speller) (usable, impossible, short []string) {
	for _, line := range list {
		word := strings.TrimSpace(line)
		if word == "" {
			continue
		}

		spellings := spell(space, word)
		switch {
		case len(spellings) == 0:
			impossible = append(impossible, word)
		case len(word) < shortestWord:
			short = append(short, word)
		default:
			usable = append(usable, spellings...)
		}
	}

	slices.Sort(usable)
	return slices.Compact(usable), impossible, short
}

// speller returns the spellings in which keys can contain a word, in lower case.
type speller func(space keyspace.Space, word string) []string

// asWritten is the speller that knows only the word itself.
func asWritten(space keyspace.Space, word string) []string {
	if !canContain(space, word) {
		return nil
	}
	return []string{strings.ToLower(word)}
}

// lookAlikes has the digits that people read as letters. Alphabets leave out these letters for that
// very reason.
var lookAlikes = map[rune]rune{'o': '0', 'i': '1', 'l': '1'}

// withLookAlikes is the speller that also writes a digit for a letter that the alphabet lacks.
func withLookAlikes(space keyspace.Space, word string) []string {
	if !consistsOf(word, keyChars) {
		return nil
	}

	// People read keys of digits as numbers, also after a prefix.
	if consistsOf(space.Alphabet, keyspace.Alphabets["digits"]) {
		return asWritten(space, word)
	}

	word = strings.ToLower(word)
	prefix := strings.ToLower(space.Prefix)
	alphabet := strings.ToLower(space.Alphabet)
	withDigits := strings.Map(func(c rune) rune {
		if digit, ok := lookAlikes[c]; ok && !strings.ContainsRune(alphabet, c) {
			return digit
		}
		return c
	}, word)

	// The word may start in the prefix, which can have any letter.
	spellings := asWritten(space, word)
	for inPrefix := range min(len(prefix), len(word)) + 1 {
		spelling := word[:inPrefix] + withDigits[inPrefix:]

		// Skip a spelling that is part of the prefix. For example, "loo" as "100" would block every key that
		// starts with SAVE100.
		if canContain(space, spelling) && !strings.Contains(prefix, spelling) {
			spellings = append(spellings, spelling)
		}
	}
	return spellings
}

// fullyGrown returns the key space with the greatest length to which it can grow.
func fullyGrown(space keyspace.Space) keyspace.Space {
	for {
		longer, err := space.Grown()
		if err != nil {
			return space
		}
		space = longer
	}
}

// canContain reports whether some key contains the word, ignoring case.
func canContain(space keyspace.Space, word string) bool {
	if len(word) > space.KeyLength() || !consistsOf(word, keyChars) {
		return false
	}

	word = strings.ToLower(word)
	prefix := strings.ToLower(space.Prefix)
	alphabet := strings.ToLower(space.Alphabet)

	// The word may start anywhere in the prefix, or right after it. What overlaps the prefix must
	// equal it, and the alphabet must have the rest.
	lastStart := min(len(prefix), space.KeyLength()-len(word))
	for start := 0; start <= lastStart; start++ {
		overlap := min(len(prefix)-start, len(word))
		if word[:overlap] == prefix[start:start+overlap] && consistsOf(word[overlap:], alphabet) {
			return true
		}
	}
	return false
}

// containsAnother reports whether a shorter part of the word is in the sorted list.
func containsAnother(word string, sorted []string) bool {
	for length := shortestWord; length < len(word); length++ {
		for start := 0; start+length <= len(word); start++ {
			if _, found := slices.BinarySearch(sorted, word[start:start+length]); found {
				return true
			}
		}
	}
	return false
}

// partition splits words into those that keep accepts and the others, each in their old order.
func partition(words []string, keep func(string) bool) (kept, others []string) {
	for _, word := range words {
		if keep(word) {
			kept = append(kept, word)
		} else {
			others = append(others, word)
		}
	}
	return kept, others
}

// skippedWords are the words that parseBlocklist has dropped, by reason.
type skippedWords struct {
	impossible []string
	short      []string
	covered    []string
	long       []string
	surplus    []string
}

// note describes the skipped words for the admin. It returns "" if there are none.
func (s skippedWords) note() string {
	tooShort := fmt.Sprintf("of fewer than %d characters, which keys may contain", shortestWord)
	parts := slices.Concat(
		describeSkipped(s.impossible, "that no key can contain"),
		describeSkipped(s.short, tooShort),
		describeSkipped(s.covered, "that other words of the list cover"),
		describeSkipped(s.long, "that keys can only contain if the key space grows"),
		describeSkipped(s.surplus, "with 0 or 1 for a letter, longest first, because the list is full"))

	if len(parts) == 0 {
		return ""
	}
	return "the blocklist skips " + strings.Join(parts, "; ")
}

// describeSkipped returns the part of the note about these words, or nil if there are none.
func describeSkipped(words []string, why string) []string {
	switch len(words) {
	case 0:
		return nil
	case 1:
		return []string{fmt.Sprintf("1 word %s (%.40q)", why, words[0])}
	}
	return []string{fmt.Sprintf("%d words %s (such as %.40q)", len(words), why, words[0])}
}
