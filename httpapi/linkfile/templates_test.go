package linkfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestATemplateIsNamed(t *testing.T) {
	for end, want := range map[string]bool{
		"{{.Path}}":                      true,
		"{{if .Path}}a/{{.Path}}{{end}}": true,
		"%7B%7B.Path%7D%7D":              true,
		"{*}":                            true,
		"?id=${id}":                      true,
		"?q=%s":                          true,
		"$1":                             true,
		":splat":                         true,
		`?q={"a":{"b":1}}`:               false,
		"?q=%7B%22a%22:1%7D&price=$10":   false,
		"?doc={8F3A2B1C-0000-4000-8000-123456789ABC}": false,
	} {
		target := "https://a.test/" + end
		for _, file := range []string{
			fmt.Sprintf(`{"Short":"bug","Long":%q}`, target),
			fmt.Sprintf(`{"url":"https://a.test/","ios_url":%q}`, target),
		} {
			if got := describe(file, Options{}); strings.Contains(got, "kgs has no templates") != want {
				t.Errorf("%s: got %s, want a note: %t", file, got, want)
			}
		}
	}
}
