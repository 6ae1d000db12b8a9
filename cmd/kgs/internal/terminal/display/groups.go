package display

import (
	"regexp"
	"strings"
)

// Grouped formats a voucher code for reading, in groups of size characters. For example, with the prefix "G-" and
// size 4, G-7K2M9QX4 becomes G-7K2M-9QX4. The cluster accepts the grouped form in place of the code.
//
// prefix and alphabet are those of the code's key space, and size must be positive. The web UI has the same rules in
// code-groups.js.
func Grouped(code, prefix, alphabet string, size int) string {
	// If codes can contain a dash, one more dash could spell another code.
	separator := "-"
	if strings.Contains(alphabet, "-") {
		separator = " "
	}

	var groups []string
	rest := strings.TrimPrefix(code, prefix)
	for len(rest) > size {
		groups = append(groups, rest[:size])
		rest = rest[size:]
	}
	groups = append(groups, rest)

	if prefix != "" && !strings.HasSuffix(prefix, "-") && !strings.HasSuffix(prefix, "_") {
		prefix += separator
	}
	return prefix + strings.Join(groups, separator)
}

var likeValue = regexp.MustCompile(`^(\d+[eE]?-\d+|\d+-\d+-\d\d?|[\d ]+|-.*)$`)

// MisleadsSpreadsheets reports whether a grouped code looks like a date (2031-07, 12-03-25), a
// number (123E-0012, 012 345) or a formula, which a spreadsheet would replace with its value.
func MisleadsSpreadsheets(code string) bool { return likeValue.MatchString(code) }
