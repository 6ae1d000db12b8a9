package main

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// An import of an export creates the same links with the same keys, in another cluster and in the same one.
func TestExportImport(t *testing.T) {
	from, to := oneNode(t), map[string]string{"csv": oneNode(t), "jsonl": oneNode(t)}
	c := clitest.NewClient(t, from)
	at := time.Date(2126, 1, 2, 3, 4, 5, 678e6, time.UTC)
	links := []client.NewLink{
		{URL: "https://a.example/?q=\"x\",y;z&\\t='#,"},
		{
			URL:   "https://a.example/\u00fc\u4e2d\U0001f600",
			Title: "  \"quoted\", 'single'; \\back\\ \u00fc\u4e2d\U0001f600\u202e=1+1  ",
			Alias: "ali-as_1",
		},
		{URL: "http://b.example/", Tags: []string{"a,b", "c;d", `e"f`, "g g", `\h`, "\u4e2d", "[i]"}, Redirect: 308},
		{URL: "http://b.example/", Tags: []string{`["j"]`}, Title: `{"k":1}`},
		{URL: "http://b.example/", Tags: []string{"plain", "tags"}, Title: "reason,url"},
		{URL: "http://b.example/", Tags: []string{"'-2", "x"}, Title: "=HYPERLINK(A1)"},
		{URL: "http://b.example/", Tags: []string{"@x"}, Title: "'tis"},
		{
			URL:          "http://c.example/",
			ExpiresAt:    at,
			NotBefore:    at.Add(-time.Hour),
			MaxVisits:    3,
			Redirect:     301,
			ForwardQuery: true,
			Paused:       true,
		},
	}
	made, err := c.CreateLinks(t.Context(), links)
	if err != nil {
		t.Fatal(err)
	}
	for i, result := range made {
		if result.Err != nil {
			t.Fatalf("link %d: got %v, want nil", i, result.Err)
		}
	}
	for format, other := range to {
		others := clitest.NewClient(t, other)
		file := kgs.Run(t, "", "links", "export", "--to", format, "--addr", from)
		if want := "exported 8 links\n"; file.Code != cli.ExitOK || file.Stderr != want {
			t.Fatalf("got %+v, want Code = %v and Stderr = %q", file, cli.ExitOK, want)
		}
		if rows, err := csv.NewReader(strings.NewReader(file.Stdout)).ReadAll(); format == "csv" {
			for _, cell := range slices.Concat(rows...) {
				if err != nil || strings.IndexAny(cell, "=+-@") == 0 {
					t.Errorf("a spreadsheet calculates %q; %v", cell, err)
				}
			}
		}
		// With --anew, the second import must compare each row with the existing link.
		for _, more := range [][]string{nil, {"--anew"}} {
			got := kgs.Run(t, file.Stdout, append([]string{"links", "import", "-", "--addr", other}, more...)...)
			if want := "imported 8, refused 0"; got.Code != cli.ExitOK || !strings.Contains(got.Stderr, want) {
				t.Errorf("%s %v: got %+v, want Code = %v and %q in Stderr",
					format, more, got, cli.ExitOK, want)
			}
		}
		if back := kgs.Run(t, file.Stdout, "links", "import", "-", "--addr", from); back.Code != cli.ExitOK {
			t.Errorf("%s into the same cluster: got %+v, want Code = %v", format, back, cli.ExitOK)
		}
		want := "exported 8 links"
		if again := kgs.Run(t, "", "links", "export", "--to", format, "--addr", other).Want(t, cli.ExitOK); !strings.Contains(again.Stderr, want) {
			t.Errorf("%s: got %+v, want %q in Stderr", format, again, want)
		}
		for i, result := range made {
			copied, err := others.GetLink(t.Context(), result.Link.Key)
			if err != nil || !isMadeFrom(copied, links[i]) {
				t.Errorf("%s: link %d: %v\nwas %+v\nis  %+v", format, i, err, result.Link, copied)
			}
		}
	}
}

// The columns are the members of a link, apart from those that mean nothing in another cluster.
func TestExportHasAllOfALink(t *testing.T) {
	have := append([]string{"domain", "total_visits", "version", "visits_left", "created_by", "updated_by", "paused", "deletes_at", "people_visits", "read_only", "-"}, exportColumns...)
	for field := range reflect.TypeFor[client.Link]().Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); !slices.Contains(have, name) {
			t.Errorf("an export lacks %s", name)
		}
	}
}

func TestExportTotalVisits(t *testing.T) {
	const link = `{"key":"%s","short_url":"s","url":"u","created_at":"2020-01-01T00:00:00Z","redirect":302,"alias":true%s}`
	addr := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/domains": clitest.Answer(200, `{"domains":[{"name":"default"},{"name":"go.example"}]}`),
		// Like a node of 0.15.0, this one cannot wait for visits.
		"GET /v1/links": func(w http.ResponseWriter, r *http.Request) {
			switch q := r.URL.Query(); {
			case !q.Has("cursor") && strings.Contains(q.Get("include"), "visits"):
				fmt.Fprintf(w, `{"links":[`+link+","+link+`],"next_cursor":"b"}`, "a", `,"total_visits":7`, "b", `,"total_visits":0`)
			default:
				fmt.Fprintf(w, `{"links":[`+link+`]}`, "c", `,"total_visits":3`)
			}
		},
	})
	got := kgs.Run(t, "", "links", "export", "--to", "csv", "--addr", addr).Want(t, cli.ExitOK)
	if want := `(?s)^key,.*,password_hash,domain,total_visits,created_by,updated_by,paused\na,[^\n]*,7,,,\nb,[^\n]*,0,,,\nc,[^\n]*,3,,,\n$`; !regexp.MustCompile(want).MatchString(got.Stdout) {
		t.Errorf("got %+v, want Stdout to match %s", got, want)
	}
	clitest.CheckContains(t, got.Stderr, "exported 3 links", "until all nodes are upgraded")
	clitest.CheckContains(t, kgs.Run(t, "", "links", "export", "--addr", addr).Want(t, cli.ExitOK).Stdout, `"total_visits":7}`, `"total_visits":0}`)
}

// Codes that are taken or invalid are refused one by one.
func TestImportTaken(t *testing.T) {
	url := oneNode(t)
	if got := kgs.Run(t, "", "links", "create", "https://other.example/", "--alias", "taken", "--addr", url); got.Code != cli.ExitOK {
		t.Fatalf("got %+v, want Code = %v", got, cli.ExitOK)
	}
	file := "keyword,url,title\ntaken,https://a.example/,A\nb.,https://b.example/,B\nmetrics,https://c.example/,C\ngood,https://d.example/,D\ngood,https://e.example/,E\n"
	got := kgs.Run(t, file, "links", "import", "-", "--keep-codes", "--addr", url)
	if want := "good\thttps://d.example/\n"; got.Code != cli.ExitServer || got.Stdout != want {
		t.Errorf("got %+v, want Code = %v and Stdout = %q", got, cli.ExitServer, want)
	}
	for _, want := range []string{"line 2: alias_taken", "line 3: invalid_alias", "line 4: invalid_alias", "line 6: alias_taken", "imported 1, refused 4"} {
		if !strings.Contains(got.Stderr, want) {
			t.Errorf("%q does not say %q", got.Stderr, want)
		}
	}
	again := kgs.Run(t, file, "links", "import", "-", "--keep-codes", "--anew", "--addr", url).Want(t, cli.ExitServer)
	if want := "imported 1, refused 4"; again.Stdout != got.Stdout || !strings.Contains(again.Stderr, want) {
		t.Errorf("again: got %+v, want Stdout = %q and %q in Stderr", again, got.Stdout, want)
	}
}

// A spreadsheet finds no formula in an export, even if it splits rows at semicolons. An import restores all texts.
func TestExportForSpreadsheets(t *testing.T) {
	addr := oneNode(t)
	c := clitest.NewClient(t, addr)
	links := []client.NewLink{
		{Alias: "00123", URL: "https://a.example/;=1+1;@x;y", Title: `x;"=2; +3`},
		{Alias: "1e5", URL: "https://a.example/;'=1", Title: "=1;;-1;''-2", Tags: []string{"a;=1"}},
		{Alias: "-1-1", URL: "https://a.example/"},
	}
	if _, err := c.CreateLinks(t.Context(), links); err != nil {
		t.Fatal(err)
	}
	for prefix, flags := range map[string][]string{"": nil, "'": {"--text-keys"}} {
		file := kgs.Run(t, "", append([]string{"links", "export", "--to", "csv", "--addr", addr}, flags...)...).Want(t, cli.ExitOK).Stdout
		if regexp.MustCompile(`[;,][ "]*[-=+@]`).MatchString(file) {
			t.Errorf("a formula in\n%s", file)
		}
		for _, link := range links {
			if want := "\n" + prefix + link.Alias + ","; !strings.Contains(file, want) {
				t.Errorf("no key %s in: want %q in it, got:\n%s", prefix+link.Alias, want, file)
			}
		}
		// The import refuses a row that differs from the link with its key.
		want := "imported 3, refused 0"
		if got := kgs.Run(t, file, "links", "import", "-", "--anew", "--addr", addr).Want(t, cli.ExitOK); !strings.Contains(got.Stderr, want) {
			t.Errorf("%v: got %+v, want %q in Stderr", flags, got, want)
		}
	}
}

// isMadeFrom reports whether link has all properties that want asks for, and no others.
func isMadeFrom(link client.Link, want client.NewLink) bool {
	return link.URL == want.URL &&
		link.Title == want.Title &&
		slices.Equal(link.Tags, want.Tags) &&
		link.Redirect == cmp.Or(want.Redirect, http.StatusFound) &&
		link.MaxVisits == want.MaxVisits &&
		link.ExpiresAt.Equal(want.ExpiresAt) &&
		link.NotBefore.Equal(want.NotBefore) &&
		link.ForwardQuery == want.ForwardQuery &&
		link.Paused == want.Paused &&
		len(link.Rules) == 0 &&
		!link.HasPassword
}
