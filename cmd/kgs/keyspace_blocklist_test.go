package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/internal/textfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestBlocklistInAnotherFormatIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"[\n  {\n    \"id\": \"foo\",\n    \"tags\": [\n\"rude\"]}]": "JSON objects",
		`{"en":["foo","bar"]}`:            "JSON objects",
		`["foo", {word: 'bar'}]`:          "JSON objects",
		"---\nwords:\n  - foo\n  - bar\n": "no entry is a single word",
		"<word>foo</word>\n":              "no entry is a single word",
		"foo bar baz\n":                   "no entry is a single word",
		"foo|bar|baz\n":                   "no entry is a single word",
	} {
		_, err := parseWords(text)
		check.Contains(t, fmt.Sprint(text, err), want)
	}

	words, err := parseWords("# from {\"en\": ...}\n{oo\nfoo bar\n")
	check.NoError(t, err)
	check.DeepEqual(t, words, []string{"{oo", "foo bar"})
}

func TestAHugeFileIsRefused(t *testing.T) {
	t.Setenv("KGS_ADDR", clitest.API(t, nil))
	huge := clitest.WriteFile(t, strings.Repeat("foo\n", textfile.MaxSize/4+1))
	for _, command := range []string{"keyspace create v --alphabet hex --length 9 --blocklist", "config print --config", "status --ca"} {
		wantRun(t, cli.ExitLocal, command+" "+huge, "so it is not the right file")
	}
}
