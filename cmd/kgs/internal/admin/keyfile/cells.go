package keyfile

import (
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// separators can be between the cells of a line. The last one is from tables that are drawn
// with box characters.
const separators = "\t|;,│"

// footerEnd matches what follows the number of rows. It is strict, because a row can start like a footer.
const footerEnd = `(, \d+ warnings?)?( in [\d.,]+ ?m?s)?( \([\d., a-z]+\))?\.?`

// frame matches the lines that programs print around rows.
var frame = lazy.Regexp(`^(` + strings.Join([]string{
	`[-+=|:,;\s\x{2500}-\x{257f}]+`,             // rules
	`\(\d+ \pL[\pL ]*\)`,                        // psql and sqlcmd, in any language: (3 rows)
	`\d+ rows? (selected|returned)` + footerEnd, // sqlplus
	`(\d+ rows? in|Empty) set` + footerEnd,      // mysql
	`\pL+ ?: \d+[.,]\d{3} ms( \([\d:., d]+\))?`, // psql's \timing, in any language
	`Timing is (on|off)\.`,
	`sep=.?`,  // tells Excel the separator
	"```\\w*", // Markdown
}, "|") + `)$`)

// isFrame spares a line with only a key the regular expression.
func isFrame(value string) bool {
	isWord := unicode.IsLetter(rune(value[0])) && value[0] < unicode.MaxASCII || unicode.IsDigit(rune(value[0]))
	return (!isWord || strings.ContainsAny(value, " =")) && frame().MatchString(value)
}

func isSeparator(c rune) bool { return strings.ContainsRune(separators, c) }

// isBlank also covers invisible characters, such as a byte-order mark and the end-of-file mark
// of DOS.
func isBlank(c rune) bool {
	return unicode.IsSpace(c) || c == '\x1a' || c > unicode.MaxASCII && unicode.Is(unicode.Cf, c)
}

// isWrapping reports whether c can be around a value. No key contains such a character.
func isWrapping(c rune) bool { return isBlank(c) || strings.ContainsRune(`"'“”„‘’`, c) }

// unwrap returns the value of a cell, without blanks and quotes. Spreadsheets keep the zeros of
// '0123 and ="0123".
func unwrap(cell string) string {
	cell = strings.TrimFunc(cell, isWrapping)
	if strings.HasPrefix(cell, `="`) {
		return strings.TrimFunc(cell[1:], isWrapping)
	}
	return cell
}

// soleValue returns the value of a line, without the empty cells around it.
func soleValue(text string) string {
	return unwrap(strings.TrimFunc(text, func(c rune) bool { return isSeparator(c) || isWrapping(c) }))
}

// splitCells returns the values of a row. Unlike rowfile.Dialect, it knows the box character and ="0123", and
// never fails, so that every line can be reported by its width.
func splitCells(text string, separator rune) []string {
	var cells []string
	start := 0
	isQuoted := false
	for i, c := range text {
		switch {
		case c == '"' && strings.HasPrefix(strings.TrimLeft(text[start:], " ="), `"`):
			isQuoted = !isQuoted
		case c == separator && !isQuoted:
			cells = append(cells, unwrap(text[start:i]))
			start = i + len(string(separator))
		}
	}

	return append(cells, unwrap(text[start:]))
}
