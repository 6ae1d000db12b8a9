package textfile

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestCSVLineQuotesWhatASpreadsheetWouldSplit(t *testing.T) {
	for cell, want := range map[string]string{
		"":     "",
		"a b":  "a b",
		"a;b":  `"a;b"`,
		"a,b":  `"a,b"`,
		"a|b":  `"a|b"`,
		"a\tb": "\"a\tb\"",
		"a\nb": "\"a\nb\"",
		`a"b`:  `"a""b"`,
		" a":   `" a"`,
	} {
		check.Equal(t, string(CSVLine('|', cell, "x")), want+"|x\n")
	}
}
