package rowfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

var (
	// comment matches a comment. A # within a word, as in sh#t, ends only that word, because a
	// whole list may be one line.
	comment = lazy.Regexp(`(^|\s)#.*`)
	// objectStart matches the start of a JSON object, unless it is in a comment.
	objectStart = lazy.Regexp(`(?m)^[^#\n]*\{\s*("[^"]*"|'[^']*'|\w+)\s*:`)
	// bullet matches what people and programs write before the items of a list. Word's bullet is U+F0B7.
	bullet = lazy.Regexp(`^(([-+*>–—]|\d{1,4}[.)])[\s\x{a0}]|[•·◦▪■●○‣⁃\x{f0b7}])`)
	// bareWord matches a word without spaces or markup.
	bareWord = lazy.Regexp(`^[^\s<>:|=]*[\pL\d][^\s<>:|=]*$`)
)

// Words reads a list of words, such as a blocklist, and returns all its words. The usual format has one word
// per line, and no header. Words also accepts a JSON array, or commas between the words, because public lists
// come in these forms too. It refuses other formats, such as JSON objects: their markup would become part of
// the words, which would then match nothing.
func Words(r io.Reader) (words []string, err error) {
	const want = "write one word per line, or a JSON array of strings"

	decoded, err := Text(r)
	if err != nil {
		return nil, err
	}
	text, err := textfile.ReadAtMost(textfile.WithLF(decoded), "the file", textfile.MaxSize)
	if err != nil {
		return nil, err
	}
	if objectStart().Match(text) {
		return nil, errors.New("the file has JSON objects: " + want)
	}

	for line := range strings.Lines(string(text)) {
		line = WithoutBullet(comment().ReplaceAllString(line, ""))
		for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(",;\t", r) }) {
			word, _, _ = strings.Cut(word, "#")
			word = strings.TrimFunc(WithoutBullet(word), func(c rune) bool { return isWrapping(c) || strings.ContainsRune("[]‚«»‹›", c) })
			if word != "" {
				words = append(words, word)
			}
		}
	}

	if len(words) > 0 && !slices.ContainsFunc(words, bareWord().MatchString) {
		return nil, fmt.Errorf("no entry is a single word; the first is %.40q: %s", words[0], want)
	}
	return words, nil
}

// WithoutBullet returns an item of a list without its bullet or number, and without the spaces around it.
func WithoutBullet(item string) string {
	return strings.Trim(bullet().ReplaceAllString(strings.Trim(item, Spaces), ""), Spaces)
}
