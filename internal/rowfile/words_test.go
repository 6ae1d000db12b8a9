package rowfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWordsInAnotherFormatAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"[\n  {\n    \"id\": \"foo\",\n    \"tags\": [\n\"rude\"]}]": "JSON objects",
		`{"en":["foo","bar"]}`:   "JSON objects",
		`["foo", {word: 'bar'}]`: "JSON objects",
		"<word>foo</word>\n":     "no entry is a single word",
		"foo bar baz\n":          "no entry is a single word",
		"foo|bar|baz\n":          "no entry is a single word",
	} {
		_, err := Words(strings.NewReader(text))
		check.Contains(t, fmt.Sprint(text, err), want)
	}

	words, err := Words(strings.NewReader("# from {\"en\": ...}\n{oo\nfoo bar\n"))
	check.NoError(t, err)
	check.DeepEqual(t, words, []string{"{oo", "foo bar"})
}

func TestWordsLoseTheirBulletsAndQuotes(t *testing.T) {
	words, err := Words(strings.NewReader("Blocked\n- a\n-\tb\n•c\n\uf0b7\td\n12. e\n“f”, „g“, «h»\n* ‘i’\n-j\n1488\n"))
	check.NoError(t, err)
	check.Equal(t, strings.Join(words, " "), "Blocked a b c d e f g h i -j 1488")
}
