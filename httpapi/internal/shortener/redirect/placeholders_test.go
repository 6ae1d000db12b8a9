package redirect

import (
	"strings"
	"testing"
)

func TestFillIn(t *testing.T) {
	for target, want := range map[string]string{
		"/search?q={ORIGINAL_PATH}&at={DOMAIN}": "/search?q=%2Fa%2520b%2Fc%26d&at=go.example",
		"/{ORIGINAL_PATH}":                      "/a%20b/c&d",
		"/old{ORIGINAL_PATH}":                   "/old/a%20b/c&d",
		"/{DOMAIN}/{ORIGINAL_PATH}?x":           "/go.example/a%20b/c&d?x",
		"/%7BDOMAIN%7d":                         "/go.example",
		"?q=/{ORIGINAL_PATH}":                   "?q=/%2Fa%2520b%2Fc%26d",
		"/#/{ORIGINAL_PATH}?x":                  "/#/a%20b/c&d?x",
		"/{domain}{OTHER}":                      "/{domain}{OTHER}",
	} {
		const site = "https://shop.example"
		if got := fillIn(site+target, "go.example", "/a%20b/c&d"); got != site+want {
			t.Errorf("%s: %s, want %s", target, got, site+want)
		}
	}
	if got := fillIn("https://shop.example/{ORIGINAL_PATH}{ORIGINAL_PATH}", "go.example", strings.Repeat("/a", 600)); got != "" {
		t.Errorf("a long path gives %d bytes", len(got))
	}
}
