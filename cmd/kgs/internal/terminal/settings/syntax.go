package settings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// maxDiagnosed limits the lines of a file that syntaxError examines, because it parses the file once for each.
const maxDiagnosed = 1000

var (
	jsonStart = lazy.Regexp(`(?m)^\s*\{`)
	// jsonComment matches a line with // or /* outside of quotes, but not in a URL.
	jsonComment = lazy.Regexp(`^(([^"'#]|"(\\.|[^"\\])*")*([^"'#:]|"(\\.|[^"\\])*"))?/[/*]`)
)

// syntaxError returns the line, the cause and the cure for a common mistake in a file that is not YAML. The
// parser names its own state instead, and often the line before. No message has a value, which may be a secret.
func syntaxError(text string, parserErr error) error {
	cause := strings.TrimPrefix(parserErr.Error(), "yaml: ")
	lines := slices.Collect(strings.Lines(text))
	if len(lines) == 0 || len(lines) > maxDiagnosed {
		return errors.New(cause)
	}

	if at := slices.IndexFunc(lines, jsonComment().MatchString); at >= 0 && jsonStart().MatchString(text) {
		return fmt.Errorf("line %d: JSON has no comments: remove this one, or start it with a space and #", at+1)
	}

	valid := len(lines) - 1
	for valid > 0 && !areSettings(strings.Join(lines[:valid], "")) {
		valid--
	}

	mistake := mistakeIn(strings.Join(lines[:valid], ""), lines[valid])
	if mistake == "" && strings.HasPrefix(cause, "line ") {
		return errors.New(cause)
	}
	return fmt.Errorf("line %d: %s", valid+1, cmp.Or(mistake, "this is no setting such as node-id: n1 ("+cause+")"))
}

// mistakeIn describes what is wrong with a line, or returns "". It names a cure only if the line is valid with it.
// The first argument holds the valid lines that precede the line.
func mistakeIn(above, line string) string {
	isCured := func(line string) bool { return areSettings(above + line) }
	text := strings.TrimSpace(line)
	indent := line[:strings.Index(line, text)]

	name, value, hasValue := strings.Cut(text, ": ")
	start := indent + name + ": "
	if item, isItem := strings.CutPrefix(text, "- "); isItem {
		start, value, hasValue = indent+"- ", item, true
	}
	value = strings.TrimSpace(value)

	switch at := strings.IndexFunc(text, func(c rune) bool { return unicode.IsControl(c) && c != '\t' }); {
	case at >= 0:
		return fmt.Sprintf("the line has the control character %U, which YAML does not allow: remove it", []rune(text[at:])[0])
	case strings.Contains(indent, "\t"):
		return "the line is indented with a tab, which YAML does not allow: use spaces"
	case indent != "" && isCured(text):
		return "the line is indented, so YAML reads it as a part of the setting above: remove the spaces"
	case !hasValue && isCured(strings.Replace(line, ":", ": ", 1)):
		return "put a space after the colon"
	case !hasValue && isCured(strings.Replace(line, "=", ": ", 1)):
		return "write a colon and a space instead of the =, as in node-id: n1"
	case value == "" || !isCured(start+"x"):
		return ""
	}
	return mistakeInValue(value)
}

// mistakeInValue describes what is wrong with a value that is not YAML, or returns "".
func mistakeInValue(value string) string {
	first := value[0]
	switch {
	case (first == '"' || first == '\'') && strings.Count(value, value[:1]) == 1:
		return "the quote is not closed: add one at the end of the value"
	case first == '"' && strings.Contains(value, `\`):
		return "in double quotes, a backslash starts an escape: use single quotes"
	case first == '[' && strings.HasSuffix(value, "]"):
		return `put each item of the list in quotes, as in ["*", "[::1]:8080"]`
	case first == '[' && !strings.Contains(value, "]"), first == '{', first == '"', first == '\'':
		return "" // the mistake may be in a later line of the value
	case strings.Contains(value, ": ") || strings.HasSuffix(value, ":"):
		return "YAML gives the colon in the value a meaning: put the value in quotes"
	}
	return fmt.Sprintf("YAML gives the %c at the start of the value a meaning: put the value in quotes", first)
}

// areSettings reports whether a text is valid YAML, and each of its documents is a mapping or empty.
func areSettings(text string) bool {
	documents, err := parseDocuments(text)
	return err == nil && !slices.ContainsFunc(documents, func(document *yaml.Node) bool {
		return !isEmpty(document) && document.Content[0].Kind != yaml.MappingNode
	})
}
