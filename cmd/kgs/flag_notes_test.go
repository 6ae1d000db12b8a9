package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestMisreadFlagsKeepTheirMeaningAndSaySo(t *testing.T) {
	const (
		repeatIt = `note: --tag "a,b" is one tag with a comma; for several, repeat --tag`
		onlyOne  = `note: --tag "a,b" is one tag with a comma; this command takes only one`
	)

	for _, tt := range []struct{ args, sent, note string }{
		{"links create https://go.dev/ --tag a,b", `["a,b"]`, repeatIt},
		{"links update k --tag c --tag a,b", `["c","a,b"]`, repeatIt},
		{"links list --tag a,b", "tag=a%2Cb", repeatIt},
		{"links pause --tag a,b --yes", `"a,b"`, onlyOne},
		{"links bulk-update --all --add-tag a,b --yes", `["a,b"]`, "repeat --add-tag"},
		{"links bulk-update --all --remove-tag a,b --yes", `["a,b"]`, "repeat --remove-tag"},
		{"visits top --tag a,b", "tag=a%2Cb", onlyOne},
		{"links create https://go.dev/ --tag a --tag b --title c,d", `["a","b"]`, ""},
		{"links list --tag a --tag b", "tag=a&tag=b", ""},
		{"visits top --tag a", "tag=a", ""},
	} {
		t.Run(tt.args, func(t *testing.T) {
			var sent string
			url := clitest.API(t, map[string]http.HandlerFunc{
				"/v1/": func(w http.ResponseWriter, r *http.Request) {
					body, _ := io.ReadAll(r.Body)
					sent += r.URL.RawQuery + string(body)
					clitest.Answer(200, `{"key":"k","count":1}`)(w, r)
				},
			})

			got := kgs.Run(t, "", append(strings.Fields(tt.args), "--addr", url)...).Want(t, cli.ExitOK)
			check.Contains(t, sent, tt.sent)
			check.Contains(t, got.Stderr, tt.note)
			if tt.note == "" && strings.Contains(got.Stderr, "note:") {
				t.Errorf("stderr is %q, want no note", got.Stderr)
			}
		})
	}
}
