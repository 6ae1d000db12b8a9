package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

func TestLinksCommands(t *testing.T) {
	link := `{"key":"golang","short_url":"http://s/golang","url":"https://go.dev/","created_at":"2026-01-02T03:04:05Z","redirect":302,"alias":true,"title":"a\tb","tags":["x","y"]}`
	var body string
	echo := func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		body = strings.TrimSpace(string(data))
		clitest.Answer(200, link)(w, r)
	}
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/links": echo, "PATCH /v1/links/golang": echo, "GET /v1/links/golang": echo,
		"DELETE /v1/links/golang": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) },
	})
	at := display.Time(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	shown := "key        golang\nshort url  http://s/golang\nurl        https://go.dev/\nredirect   302\ncreated    " + at + "\ntitle      a?b\ntags       x, y\n"
	kgs.CheckOutput(t, url, []string{"links", "get", "golang"}, shown, link+"\n")
	for args, want := range map[string]string{
		"create https://go.dev/ --alias golang --tag x --tag y,z --title T --redirect 301": `{"url":"https://go.dev/","alias":"golang","redirect":301,"tags":["x","y,z"],"title":"T"}`,
		"create https://go.dev/?a=1":             `{"url":"https://go.dev/?a=1"}`,
		"update golang --url https://x/ --tag a": `{"url":"https://x/","tags":["a"]}`,
		"update golang --title= --tag=":          `{"title":"","tags":[]}`,
	} {
		kgs.CheckOutput(t, url, append([]string{"links"}, strings.Fields(args)...), shown, link+"\n")
		if body != want {
			t.Errorf("%s sent %s, want %s", args, body, want)
		}
	}
	if got, want := kgs.Run(t, "", "links", "delete", "golang", "--addr", url), "deleted golang\n"; got.Code != cli.ExitOK ||
		got.Stdout != "" ||
		got.Stderr != want {
		t.Errorf("delete: got %+v; want Code = %v, no Stdout and Stderr = %q",
			got, cli.ExitOK, want)
	}
}

func TestPastedTargetsLoseTheirInvisibleEnd(t *testing.T) {
	links := linksAt(t, oneNode(t))
	const row = `{"alias":"menu","url":"https://a.example/a\u200e","rules":[{"device":"ios","url":"https://a.example/b\u200b"}]}`

	links(row, "import -", cli.ExitOK, "")
	clitest.CheckContains(t, links("", "export", cli.ExitOK, ""), `"https://a.example/a"`, `"https://a.example/b"`)

	// An older link comes back as it was.
	links("", "delete menu", cli.ExitOK, "")
	links(row, "restore - menu", cli.ExitOK, "restored 1")
	links(row, "restore - menu", cli.ExitOK, "unchanged 1")
}
