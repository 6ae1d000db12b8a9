package keys

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// shortestWord is the shortest word that keyspace.CleanBlocklist accepts.
const shortestWord = 3

// parseBlocklist returns the words of a list that matter in a valid key space, for keyspace.CleanBlocklist, and a note about
// the others, or "". Public lists have phrases, other scripts and more words than a key space can store.
func parseBlocklist(s keyspace.Space, grows bool, list []string) (words []string, note string) {
	var short, impossible []string
	longest := grown(s) // an admin can let it grow later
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
		words, covered = split(words, func(word string) bool { return !containsAnother(word, all) })
	}
	if len(words) > keyspace.MaxBlocklist && !grows {
		words, long = split(words, func(word string) bool { return canContain(s, word) })
	}
	notes := slices.Concat(
		describe(impossible, "that no key can contain"),
		describe(short, fmt.Sprintf("of fewer than %d characters, which keys may contain", shortestWord)),
		describe(covered, "that other words of the list cover"),
		describe(long, "that keys can only contain if the key space grows"))
	if len(notes) > 0 {
		note = "the blocklist skips " + strings.Join(notes, "; ")
	}
	return words, note
}

// grown returns the key space with the longest keys that it can grow to.
func grown(s keyspace.Space) keyspace.Space {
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

func split(words []string, keep func(string) bool) (kept, others []string) {
	for _, word := range words {
		if keep(word) {
			kept = append(kept, word)
		} else {
			others = append(others, word)
		}
	}
	return kept, others
}

// describe returns a part of the note, or none if there are no such words.
func describe(words []string, why string) []string {
	switch len(words) {
	case 0:
		return nil
	case 1:
		return []string{fmt.Sprintf("1 word %s (%.40q)", why, words[0])}
	}
	return []string{fmt.Sprintf("%d words %s (such as %.40q)", len(words), why, words[0])}
}
