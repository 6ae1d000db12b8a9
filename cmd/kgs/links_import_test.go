package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// linksAt returns a function that runs a command of 'kgs links', and checks its exit code and a part of its stderr.
func linksAt(t *testing.T, addr string, flags ...string) func(stdin, args string, code int, stderr string) string {
	return func(stdin, args string, code int, stderr string) string {
		t.Helper()
		got := kgs.Run(t, stdin, append(strings.Fields("links "+args+" --addr "+addr), flags...)...)
		if got.Code != code || !strings.Contains(got.Stderr, stderr) {
			t.Errorf("%s: want exit code %d and %q, got %+v", args, code, stderr, got)
		}
		return got.Stdout
	}
}

// An admin's import of an export gives the same export, and a visit limit keeps its used part.
func TestExportComesBackTheSame(t *testing.T) {
	from := oneNode(t)
	source := linksAt(t, from)
	source("url,alias,created_at,updated_at,owner,max_visits,visits,total_visits,expires_at\n"+
		"https://a.example/,once,2020-01-02T03:04:05.678Z,2021-01-01,=ann,10,9,40,\n"+
		"https://a.example/,used,2020-01-02,,bob,2,2,2,\n"+
		"https://a.example/,late,2020-01-02,,,5,,7,\n"+
		"https://a.example/,over,2020-01-02,,,,,,"+time.Now().Add(-time.Hour).Format(time.RFC3339)+"\n"+
		"https://b.example/,,,,,,,,\n", "import -", cli.ExitOK, "imported 5, refused 0")
	for _, format := range []string{"jsonl", "csv"} {
		to := oneNode(t)
		target := linksAt(t, to)
		file := source("", "export --to "+format, cli.ExitOK, "")
		target(file, "import -", cli.ExitOK, "imported 5, refused 0")
		if again := target("", "export --to "+format, cli.ExitOK, ""); again != strings.ReplaceAll(file, from, to) ||
			!strings.Contains(again, "=ann") {
			t.Errorf("was\n%sis\n%s", file, again)
		}
		target(file, "import -", cli.ExitOK, "5 of them existed before")
		for _, want := range []int{http.StatusFound, http.StatusGone} {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, to+"/once", nil)
			response, err := http.DefaultTransport.RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.StatusCode != want {
				t.Errorf("%s: status %d, want %d", format, response.StatusCode, want)
			}
		}
	}
}

func TestImportByRole(t *testing.T) {
	t.Setenv("KGS_TOKEN", "")
	dir := filepath.Join(t.TempDir(), "n1")
	node := kgs.Serve(t, append(clitest.ServeArgs(t, dir), "--auth", "on"))
	token := awaitAdminToken(t, dir)
	c, err := client.New(client.Config{Addrs: []string{node.URL}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	writer, err := c.CreateToken(t.Context(), client.NewToken{Role: "write", Name: "team"})
	if err != nil {
		t.Fatal(err)
	}
	admin, team := linksAt(t, node.URL, "--token", token, "--json"), linksAt(t, node.URL, "--token", writer.Text, "--json")
	const file = "url,created,owner,max_visits,visits\nhttps://a.example/,2020-01-02,ann,10,9\n"
	team(file, "import - --owner bob", cli.ExitServer, "--owner needs an editor or admin token")
	team(file, "import - --dry-run", cli.ExitLocal, "use --keep-history=false")
	team(file, "import -", cli.ExitLocal, "use --keep-history=false")
	check.Equal(t, team("", "export", cli.ExitOK, "exported 0 links"), "")
	check.Contains(t, team(file, "import - --keep-history=false", cli.ExitOK, "are not kept"), `"max_visits":1,"owner":"team"`)
	check.Contains(t, admin(file, "import - --anew --owner cal --keep-history=false", cli.ExitOK, "are not kept"), `"max_visits":1,"owner":"cal"`)
	check.Contains(t, admin(file, "import - --anew --owner bob", cli.ExitOK, ""),
		`"owner":"bob","visits":9`, "2020-01-02")

	eve, err := c.CreateToken(t.Context(), client.NewToken{Role: "editor", Name: "eve"})
	if err != nil {
		t.Fatal(err)
	}
	editor := linksAt(t, node.URL, "--token", eve.Text, "--json")
	const export = "key,url,alias,created_at,owner,created_by\nold,https://b.example/,true,2020-01-02,ann,bob\n"
	clitest.CheckContains(t, editor(export, "import -", cli.ExitOK, "who created and changed the links is not kept"), `"owner":"ann","created_by":"eve"`)
	team("", "update old --owner team", cli.ExitServer, "only an editor")
	editor("", "update old --owner cy", cli.ExitOK, "")
	editor("", "bulk-update --owner cy --set-owner team --yes", cli.ExitOK, "")
	team("", "update old --title t", cli.ExitOK, "")
	clitest.CheckContains(t, admin("", "export --to csv", cli.ExitOK, ""), ",eve,team")
}

// The keys are those that earlier releases have stored for the rows. Whichever release imports a file first, the
// other one finds its links.
func TestAnImportIsRepeatedAcrossTheUpgrade(t *testing.T) {
	const file = "url,Guest\nhttps://a.example/,Ann\nhttps://a.example/,Ann\nhttps://b.example/,\n"
	addr := oneNode(t)
	links := linksAt(t, addr)
	rows := []client.NewLink{
		{URL: "https://a.example/", IdempotencyKey: "nYn44u_EdRDZnPdI"},
		{URL: "https://a.example/", IdempotencyKey: "nYn44u_EdRDZnPdI#1"},
		{URL: "https://b.example/", IdempotencyKey: "38s89ymu9Bbmh7Tp"},
	}
	importAsBefore := func(rows []client.NewLink) (keys string) {
		for _, result := range check.Must(clitest.NewClient(t, addr).CreateLinks(t.Context(), rows)) {
			keys += result.Link.Key + "\n"
		}
		return keys
	}

	first := importAsBefore(rows[:2])
	all := clitest.Column(links(file, "import -", cli.ExitOK, "2 of them existed"), 0)
	check.Contains(t, all, first)

	check.Equal(t, importAsBefore(rows), all)
	links("", "export", cli.ExitOK, "exported 3 links")
}

func TestImportTellsRowsApartByAllCells(t *testing.T) {
	links := linksAt(t, oneNode(t))
	keys := func(file, flags string) []string {
		file = strings.ReplaceAll(file, "@", "https://a.example/")
		return strings.Fields(clitest.Column(links(file, "import -"+flags, cli.ExitOK, ""), 0))
	}
	keys("url,Expires\n@,2099-01-31\n", "")
	first := keys("Guest,url,Expires\nAnn,@,2099-01-31\n+Bob,@,2099-01-31\n", "")
	keys("reason,Guest,url,Expires\nx,Cy,@,2099-01-31\n", "")
	again := keys("reason;url;Expires;Guest;Notes\nx;@;31.01.2099;'+Bob;\nx;@;31.01.2099; Ann;\n", " --ignore Guest")
	if again[0] != first[1] || again[1] != first[0] {
		t.Errorf("%v, then %v; want again[0] = %q and again[1] = %q",
			first, again, first[1], first[0])
	}
	keys("url,Seen\n@,0\n", "")
	keys("url,Seen\n@,0\n", " --map Seen=visits")
	links("url,Seen,Clicks\nhttps://a.example/,0,7\n", "import -", cli.ExitServer, "with other values")
	links("", "export", cli.ExitOK, "exported 5 links")
}

// A file that lacks the expected short codes gets new keys, and the command prints how to delete only those links.
func TestP15_TheUndoOfAnImportSparesOtherLinks(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	addr := oneNode(t)
	links := linksAt(t, addr)
	undo := func(count int, flag string) (command string) {
		file := ""
		for i := range count {
			file += fmt.Sprintf(`{"url":"https://a.example/%d"}`+"\n", i)
		}

		got := kgs.Run(t, file, "links", "import", "-", flag, "--addr", addr).Want(t, cli.ExitOK)
		_, command, _ = strings.Cut(got.Stderr, "exist twice:\n")
		return strings.TrimSpace(command)
	}

	// There is nothing to undo if the user wants new keys, or if the links exist.
	check.Equal(t, undo(2, "--keep-codes=false"), "")
	published := links("", "export", cli.ExitOK, "exported 2 links")
	check.Equal(t, undo(2, "--keep-codes"), "")

	// A few keys are in the command.
	keys, found := strings.CutPrefix(undo(4, "--keep-codes"), "kgs links delete ")
	if !found {
		t.Fatalf("got the advice %q, want a command that deletes the new links", keys)
	}
	links("", "delete "+keys, cli.ExitOK, "")
	check.Equal(t, links("", "export", cli.ExitOK, ""), published)

	// Many keys are in a file.
	path := strings.Trim(strings.TrimPrefix(undo(50, "--keep-codes"), "xargs kgs links delete --addr "+addr+" -- < "), "'")
	links("", "delete "+string(check.Must(os.ReadFile(path))), cli.ExitOK, "")
	check.Equal(t, links("", "export", cli.ExitOK, ""), published)
}

// The key of a row ignores its visits, so the corrected row counts as the same one.
func TestTheAdviceForACorrectedRowWorks(t *testing.T) {
	links := linksAt(t, oneNode(t))
	const (
		header    = "title,url,clicks\n"
		corrected = "Sale,https://a.example/sale,7\n"
		other     = "Jobs,https://a.example/jobs\n"
	)

	first := links(header+"Sale,https://a.example/sale,5\n"+other, "import -", cli.ExitOK, "")
	key, _, _ := strings.Cut(first, "\t")
	links(header+corrected+other, "import -", cli.ExitServer, "line 2: an earlier import created this link with other values")

	check.Contains(t, links("", "list --query https://a.example/sale", cli.ExitOK, ""), key)
	links("", "update "+key+" --url https://a.example/sale", cli.ExitOK, "")
	links(header+corrected, "import - --anew", cli.ExitOK, "imported 1, refused 0")
}
