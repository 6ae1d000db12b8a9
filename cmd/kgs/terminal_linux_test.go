package main

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var colours = regexp.MustCompile("\x1b\\[[0-9;]*m")

// TestTerminal: on a terminal, and only there, lists fit the width and have colors, unless NO_COLOR is set.
// Keys remain complete.
func TestTerminal(t *testing.T) {
	long := "https://example.org/" + strings.Repeat("long/", 40)
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/links":     clitest.Answer(200, `{"links":[{"key":"golang","url":"`+long+`","title":"`+strings.Repeat("日本", 50)+`","created_at":"2026-01-02T03:04:05Z"}],"next_cursor":null}`),
		"GET /v1/domains":   noDomains,
		"GET /v1/links/no":  clitest.Answer(404, `{"status":404,"code":"link_not_found","title":"No such link","detail":"no"}`),
		"GET /v1/cluster":   clitest.Answer(200, clitest.Status),
		"GET /v1/keyspaces": clitest.Answer(200, `{"keyspaces":[]}`),
	})
	t.Setenv("NO_COLOR", "")
	t.Setenv("TERM", "xterm")
	at := func(columns uint16, code int, args ...string) string {
		t.Helper()
		s := clitest.NewTerminal(t, columns)
		check.Equal(t, kgs.RunIO(t.Context(), append(args, "--addr", url), nil, s.TTY, s.TTY), code)
		return s.Close()
	}
	list := at(80, cli.ExitOK, "links", "list")
	if want := "\x1b[1mKEY\x1b[0m"; !strings.Contains(list, want) {
		t.Errorf("no bold head: got %q, want %q in it", list, want)
	}
	if want := "KEY     URL                CREATED              TAGS  TITLE              STATE\n" +
		"golang  https://example.…  2026-01-02 03:04:05  -     日本日本日本日本…  active\n"; colours.ReplaceAllString(list, "") != strings.ReplaceAll(want, "2026-01-02 03:04:05", display.Time(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))) {
		t.Errorf("it shows\n%swant\n%s", list, want)
	}
	if text := at(600, cli.ExitOK, "links", "list"); !strings.Contains(text, long) {
		t.Errorf("there is room for all of it: want %q in it, got:\n%s", long, text)
	}
	if text := at(70, cli.ExitOK, "cluster", "status"); strings.Contains(text, "CLUSTER") ||
		!strings.Contains(text, "\x1b[31mno\x1b[0m") ||
		!strings.Contains(text, "\x1b[32myes\x1b[0m") {
		t.Errorf(`a narrow status: got %q; want no "CLUSTER", %q and %q in it`,
			text, "\x1b[31mno\x1b[0m", "\x1b[32myes\x1b[0m")
	}
	if text, want := at(80, cli.ExitServer, "links", "get", "no"), "\x1b[31mkgs links get:\x1b[0m link_not_found: "; !strings.HasPrefix(text, want) {
		t.Errorf("an error: got %q, want the prefix %q", text, want)
	}
	for name, value := range map[string]string{"NO_COLOR": "1", "TERM": "dumb"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			text := at(80, cli.ExitOK, "cluster", "status") +
				at(80, cli.ExitServer, "links", "get", "no") +
				at(80, cli.ExitOK, "links", "create", "--help")
			if strings.Contains(text, "\x1b") {
				t.Errorf("got %q, want no %q in it", text, "\x1b")
			}
		})
	}
	for line := range strings.Lines(at(60, cli.ExitOK, "links", "create", "--help")) {
		if width := len(strings.TrimSpace(line)); strings.Contains(line, "--") &&
			width > 60 &&
			!strings.HasPrefix(line, "  kgs") {
			t.Errorf("the help has %d columns: %q", width, line)
		}
	}
	if text := at(80, cli.ExitOK, "links", "list", "--format", "json"); strings.Contains(text, "\x1b") ||
		!strings.Contains(text, long) {
		t.Errorf("JSON: got %q, want no %q and %q in it", text, "\x1b", long)
	}
	if piped := kgs.Run(t, "", "links", "list", "--addr", url).Want(t, cli.ExitOK); strings.Contains(piped.Stdout, "\x1b") ||
		!strings.Contains(piped.Stdout, long) {
		t.Errorf("into a pipe: got %q, want no %q and %q in it", piped.Stdout, "\x1b", long)
	}
}
