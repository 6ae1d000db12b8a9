package importer

import (
	"maps"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestDryRun(t *testing.T) {
	s := newLinkAPI(t, healthy)
	file := "Ziel;Kurz;password;Status;Notes\n" + strings.Repeat("http://a/;k;sesame;active;Hi\n", previewRows+1) + "http://b/;l;;archived;\n"
	for format, wants := range map[string][]string{
		"table": {"Kurz alias imported k", "Status - stops active", `line 11: {"url":"http://a/","alias":"k","password":"(hidden)"}`},
		"json":  {`{"name":"Status","use":"stops","example":"active"}`, `"links":11,"refused":1,"notes":["format csv; ignored columns: Notes"]`},
	} {
		got := kgs.Run(t, file, "links", "import", "-", "--dry-run", "--map", "Ziel=url", "--map", "Kurz=alias", "--format", format, "--addr", s.url)
		all := strings.Join(strings.Fields(got.Stdout+got.Stderr), " ")
		for _, want := range append(wants, `line 13: "Status" may be`, "ignored columns: Notes", "would import 11, refuse 1") {
			if !strings.Contains(all, want) {
				t.Errorf("%s does not say %s", all, want)
			}
		}
		if got.Code != cli.ExitServer ||
			s.made() != 0 ||
			strings.Contains(all, "sesame") ||
			strings.Contains(all, "line 12") {
			t.Errorf("%d links: %+v", s.made(), got)
		}
	}
}

// Only the end of JSON shows that a name is mistyped. That must not cost a link, also in a pipe.
func TestMistypedNameCreatesNothing(t *testing.T) {
	s := newLinkAPI(t, healthy)
	file := strings.Repeat(`{"url":"http://a/"}`+"\n", batchLines+1) + `{"url":"http://a/","Kurz":"k"}`
	got := kgs.Run(t, file, "links", "import", "-", "--map", "Kruz=alias", "--addr", s.url)
	want := "--map Kruz=alias: the file has no such column, only url, Kurz"
	if got.Code != cli.ExitLocal ||
		s.made() != 0 ||
		!strings.Contains(got.Stderr, want) {
		t.Errorf("%d links: %+v; want got.Code = %v, s.made() = 0 and %q in got.Stderr",
			s.made(), got, cli.ExitLocal, want)
	}
	if got := kgs.Run(t, file, "links", "import", "-", "--map", "Kurz=alias", "--addr", s.url); got.Code != cli.ExitOK ||
		!strings.HasSuffix(got.Stdout, "k\thttp://a/\n") {
		t.Errorf("exit code %d: %s", got.Code, got.Stderr)
	}
}

func TestParseMap(t *testing.T) {
	got, err := parseMap([]string{"a=url,b=code", "Name, long=title", "x=y=tags"})
	if want := map[string]string{"a": "url", "b": "code", "Name, long": "title", "x=y": "tags"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v and no error", got, err, want)
	}
	for _, wrong := range []string{"url", "=url", "a=url,a=code"} {
		if _, err := parseMap([]string{wrong}); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}
