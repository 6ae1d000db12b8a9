package keyspace

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// MaxBlocklist is the maximum number of words in a blocklist.
	MaxBlocklist = 1000
	// minWord is the minimum number of characters in a word.
	minWord = 3
	// maxBlockedOneIn limits a blocklist to blocking one key in ten, because skipping blocked keys has a
	// cost. Blocked keys are generated and reserved through the raft log like all others, but never issued,
	// so they cost extra log entries. And the client's receipt, which lists the issued keys as ranges, grows
	// because each skipped key splits a range.
	maxBlockedOneIn = 10
)

// ErrInvalidBlocklist is wrapped by every error of [CleanBlocklist].
var ErrInvalidBlocklist = errors.New("invalid blocklist")

// CleanBlocklist returns the words in lower case, sorted and without duplicates. It returns an
// error if a word is malformed, or if the words would block too many keys of s. Do not change the
// texts of its errors: they become part of replicated results, which must be equal on all nodes.
func CleanBlocklist(s Space, words []string) ([]string, error) {
	clean := make([]string, len(words))
	for i, word := range words {
		if len(word) < minWord || len(word) > maxLength || strings.Trim(word, urlSafe) != "" {
			return nil, fmt.Errorf("%w: %.80q: a word has %d to %d characters of A-Z a-z 0-9 _ -",
				ErrInvalidBlocklist, word, minWord, maxLength)
		}
		clean[i] = strings.ToLower(word)
	}

	slices.Sort(clean)
	clean = slices.Compact(clean)
	if len(clean) > MaxBlocklist {
		return nil, fmt.Errorf("%w: it has %d words: at most %d", ErrInvalidBlocklist, len(clean), MaxBlocklist)
	}

	if err := s.checkBlockedShare(clean); err != nil {
		return nil, err
	}
	return clean, nil
}

// checkBlockedShare returns an error if the words may block more than one key in maxBlockedOneIn.
// The error names the word that crosses the limit.
func (s Space) checkBlockedShare(words []string) error {
	var share float64
	for _, word := range words {
		// The conversion prevents a fused multiply-add, so that all machines compute the same
		// result.
		share += float64(s.shareWith(word))
		if share > 1.0/maxBlockedOneIn {
			return fmt.Errorf("%w: with %q it blocks more than one key in %d: "+
				"leave out short words, or lengthen the alphabet",
				ErrInvalidBlocklist, word, maxBlockedOneIn)
		}
	}
	return nil
}

// shareWith returns an upper bound for the share of keys that contain the word: the sum of the
// chances that it starts at each index.
func (s Space) shareWith(word string) (share float64) {
	for start := 0; start+len(word) <= s.KeyLength(); start++ {
		chance := 1.0
		for i := range len(word) {
			// The conversion prevents a fused multiply-add, as in checkBlockedShare.
			chance = float64(chance * s.chanceOf(word[i], start+i))
		}
		share += chance
	}
	return share
}

// chanceOf returns the share of keys that have the character c, in either case, at an index. c
// must not be in upper case.
func (s Space) chanceOf(c byte, index int) float64 {
	chars := s.charsAt(index)
	matches := 0
	for i := range len(chars) {
		if lower(chars[i]) == c {
			matches++
		}
	}
	return float64(matches) / float64(len(chars))
}

// Blocklist finds keys that contain one of its words, ignoring case. A nil Blocklist blocks
// nothing. It is immutable and safe for concurrent use.
type Blocklist struct {
	words map[[minWord]byte][]string // by their first minWord characters
}

// NewBlocklist returns the blocklist for words returned by [CleanBlocklist]. Without words it
// returns nil, which blocks nothing.
func NewBlocklist(words []string) *Blocklist {
	if len(words) == 0 {
		return nil
	}

	b := &Blocklist{words: map[[minWord]byte][]string{}}
	for _, word := range words {
		first := [minWord]byte([]byte(word))
		b.words[first] = append(b.words[first], word)
	}
	return b
}

// Blocks reports whether key contains a word of the blocklist, ignoring case.
func (b *Blocklist) Blocks(key []byte) bool {
	if b == nil {
		return false
	}

	var buf [maxLength]byte
	lowered := buf[:0]
	for _, c := range key {
		lowered = append(lowered, lower(c))
	}

	// At each index, only the words that start with the next characters can match.
	for rest := lowered; len(rest) >= minWord; rest = rest[1:] {
		for _, word := range b.words[[minWord]byte(rest)] {
			if len(word) <= len(rest) && string(rest[:len(word)]) == word {
				return true
			}
		}
	}
	return false
}

// lower converts an ASCII letter to lower case.
func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return c
}
