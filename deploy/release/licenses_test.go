package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestLicensesIncludeThoseOfCopiedCode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "doc")
	if err := run([]string{"licenses", dir}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "THIRD-PARTY-LICENSES"))
	if err != nil {
		t.Fatal(err)
	}

	for heading, want := range map[string]int{
		`pebble/v2@\S+, LICENSE`:                1,
		`pebble/v2@\S+, internal/cache/LICENSE`: 1,
		`client_golang@\S+, \S+/gddo/LICENSE`:   1, // above its packages
		`md5-simd@\S+, LICENSE.Golang`:          1,
		`crawlerdetect`:                         1, // only its lists
		`compress@\S+, s2/cmd/\S+`:              0, // not in the program
	} {
		found := regexp.MustCompile(`(?m)^======== \S+/`+heading+`$`).FindAll(text, -1)
		if len(found) != want {
			t.Errorf("%d headings match %s, want %d", len(found), heading, want)
		}
	}
}
