package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// A spreadsheet finds no formula in an export, even if it splits rows at semicolons. An import restores all texts.
func TestExportForSpreadsheets(t *testing.T) {
	addr := startServe(t)
	c, err := client.New(client.Config{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	links := []client.NewLink{
		{Alias: "00123", URL: "https://a.example/;=1+1;@x;y", Title: `x;"=2; +3`},
		{Alias: "1e5", URL: "https://a.example/;'=1", Title: "=1;;-1;''-2", Tags: []string{"a;=1"}},
		{Alias: "-1-1", URL: "https://a.example/"},
	}
	if _, err := c.CreateLinks(t.Context(), links); err != nil {
		t.Fatal(err)
	}
	for prefix, flags := range map[string][]string{"": nil, "'": {"--text-keys"}} {
		file := kgs(t, "", append([]string{"links", "export", "--to", "csv", "--addr", addr}, flags...)...).stdout
		if regexp.MustCompile(`[;,][ "]*[-=+@]`).MatchString(file) {
			t.Errorf("a formula in\n%s", file)
		}
		for _, link := range links {
			if !strings.Contains(file, "\n"+prefix+link.Alias+",") {
				t.Errorf("no key %s in\n%s", prefix+link.Alias, file)
			}
		}
		// The import refuses a row that differs from the link with its key.
		if got := kgs(t, file, "links", "import", "-", "--anew", "--addr", addr); !strings.Contains(got.stderr, "imported 3, refused 0") {
			t.Errorf("%v: %+v", flags, got)
		}
	}
}
