package lists

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Each invalid row differs from a valid one in a single part.
func TestCheck(t *testing.T) {
	row := func(x index, rest string) string { return string(byte(x)) + rest }
	counts, list := tagCounts|revised, ofTag|newest

	for name, test := range map[string]struct {
		key, value string
		valid      bool
	}{
		"a count":                   {row(counts, "tag"), "\x01", true},
		"a count of 0":              {row(counts, "tag"), "\x00", false},
		"no count":                  {row(counts, "tag"), "", false},
		"bytes after the count":     {row(counts, "tag"), "\x01\x01", false},
		"a count in a domain":       {row(counts|perDomain, "a.example\x00tag"), "\x01", true},
		"a count of 0 in a domain":  {row(counts|perDomain, "a.example\x00tag"), "\x00", false},
		"a domain without its end":  {row(counts|perDomain, "a.example"), "\x01", false},
		"a link in a list":          {row(list, "\x03tag"+rank(1)+"key"), "", true},
		"a link without a key":      {row(list, "\x03tag"+rank(1)), "", false},
		"a link with a value":       {row(list, "\x03tag"+rank(1)+"key"), "\x01", false},
		"a row of the other tables": {row(visitSums, rank(1)+"key"), "", false},
	} {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, Check([]byte(test.key), []byte(test.value)) == nil, test.valid)
		})
	}
}
