package settings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAMistakeInYAMLIsNamed(t *testing.T) {
	for line, want := range map[string]string{
		"cors-origins: *":                     "line 3: YAML gives the * at the start of the value a meaning: put the value in quotes",
		"cors-origins: *.secret.test":         "line 3: YAML gives the *",
		"cors-origins:\n  - a\n  - *":         "line 5: YAML gives the *",
		"cors-origins: [a, *]":                "line 3: put each item of the list in quotes",
		"http-addr: [::1]:8080":               "line 3: YAML gives the [",
		"cors-origins: [a,\n  b]\nname: @a":   "line 5: YAML gives the @",
		"cors-origins:\n\t- https://a.test":   "line 4: the line is indented with a tab",
		"\thttp-addr: :8080":                  "line 3: the line is indented with a tab",
		"  http-addr: :8080":                  "line 3: the line is indented, so",
		"http-addr:127.0.0.1:8080":            "line 3: put a space after the colon",
		"auth: o\x01n":                        "line 3: the line has the control character U+0001",
		"auth=on":                             "line 3: write a colon and a space",
		`tls-key: "C:\kgs\secret"`:            "line 3: in double quotes, a backslash",
		`tls-key: "secret`:                    "line 3: the quote is not closed",
		"name: secret: b":                     "line 3: YAML gives the colon",
		"cors-origins: [a,\n  b,,\n  secret]": "did not find expected",
	} {
		_, err := parseFile([]byte("# settings\nnode-id: n1\n" + line + "\ndata-dir: data\n"))
		got := fmt.Sprint(err)
		check.Contains(t, got, want)
		if strings.Contains(got, "secret") {
			t.Errorf("got %q, want a message without the value", got)
		}
	}

	_, err := parseFile([]byte("```yaml\nnode-id: n1\n```\n"))
	check.Contains(t, fmt.Sprint(err), "line 1: this is no setting")
}

func TestACommentInJSONIsReportedAtItsLine(t *testing.T) {
	const url = `"base-url": "https://s.test/ //a",`
	for text, want := range map[string]string{
		"// ours\n{\n" + url + "\n\"auth\": \"on\"\n}\n":      "line 1: JSON has no comments",
		"{\n" + url + "\n  // for now\n\"auth\": \"on\"\n}\n": "line 3: JSON has no comments",
		"{\n" + url + " /* for now */\n\"auth\": \"on\"\n}\n": "line 2: JSON has no comments",
	} {
		_, err := parseFile([]byte(text))
		check.Contains(t, fmt.Sprint(err), want)
	}
}
