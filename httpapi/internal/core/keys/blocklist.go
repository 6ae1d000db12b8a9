package keys

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// shortestWord is the shortest word that keyspace.CleanBlocklist accepts.
const shortestWord = 3

// parseBlocklist prepares a list for keyspace.CleanBlocklist. It drops the words that the key
// space cannot use, and describes them in note. Published lists need this: they contain
// phrases, other scripts, and more words than a key space can store. s must be valid.
func parseBlocklist(s keyspace.Space, grows bool, list []string) (words []string, note string) {
	var short, impossible []string
	longest := fullyGrown(s) // an admin can let it grow later
	for _, word := range list {
		switch word = strings.TrimSpace(word); {
		case word == "":
		case !canContain(longest, word):
			impossible = append(impossible, word)
		case len(word) < shortestWord:
			short = append(short, word)
		default:
			words = append(words, strings.ToLower(word))
		}
	}

	slices.Sort(words)
	words = slices.Compact(words)
	var covered, long []string
	if all := words; len(words) > keyspace.MaxBlocklist {
		words, covered = partition(words, func(word string) bool { return !containsAnother(word, all) })
	}
	if len(words) > keyspace.MaxBlocklist && !grows {
		words, long = partition(words, func(word string) bool { return canContain(s, word) })
	}

	notes := slices.Concat(
		describeSkipped(impossible, "that no key can contain"),
		describeSkipped(short, fmt.Sprintf("of fewer than %d characters, which keys may contain", shortestWord)),
		describeSkipped(covered, "that other words of the list cover"),
		describeSkipped(long, "that keys can only contain if the key space grows"))
	if len(notes) > 0 {
		note = "the blocklist skips " + strings.Join(notes, "; ")
	}
	return words, note
}

// fullyGrown returns s with the greatest length to which it can grow.
func fullyGrown(s keyspace.Space) keyspace.Space {
	for next := s; next.Validate() == nil; next.Length++ {
		s = next
	}
	return s
}

// canContain reports whether some key contains the word, ignoring case.
func canContain(s keyspace.Space, word string) bool {
	if len(word) > s.KeyLength() || strings.Trim(word, keyChars) != "" {
		return false
	}
	word, prefix, alphabet := strings.ToLower(word), strings.ToLower(s.Prefix), strings.ToLower(s.Alphabet)
	for at := 0; at <= len(prefix) && at+len(word) <= s.KeyLength(); at++ {
		n := min(len(prefix)-at, len(word)) // characters of the word in the prefix
		if word[:n] == prefix[at:at+n] && strings.Trim(word[n:], alphabet) == "" {
			return true
		}
	}
	return false
}

// containsAnother reports whether a part of the word is in the sorted list.
func containsAnother(word string, sorted []string) bool {
	for from := range len(word) {
		for to := from + shortestWord; to <= len(word) && to-from < len(word); to++ {
			if _, found := slices.BinarySearch(sorted, word[from:to]); found {
				return true
			}
		}
	}
	return false
}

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
