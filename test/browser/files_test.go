package browser

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// upload chooses a file in the dialog and waits for the preview.
func (p *page) upload(path string) {
	p.t.Helper()
	p.do(chromedp.SetUploadFiles(chromedp.CSS("dialog [type=file]"), []string{path}))
	p.until(`$("dialog .stack [role=status]").textContent`)
}

// importFile imports a file and waits for a message.
func (p *page) importFile(content, want string) {
	p.t.Helper()
	p.click("#files")
	p.choose("#menu", "Import")
	p.upload(tempFile(p.t, content))
	p.click("dialog .primary")
	p.until(`$("dialog .fault") || !$("dialog .primary")`)
	p.shows("dialog", want)
	p.click("dialog [value=cancel]")
}

func TestImportAndExport(t *testing.T) {
	node := single(t)
	command(t, node, "", "links", "create", "https://go.dev/a,b;=1", "--alias", "007", "--title", `=1+1;@x, "é"`,
		"--tag", "a;b", "--tag", "-c", "--ttl", "24h", "--max-visits", "5")
	p := open(t, 1280, node.URL+"/ui/")

	// A link exists before only if it equals the row in every field. The page and the command read each other's files.
	for _, format := range []string{"csv", "jsonl"} {
		p.click("#files")
		p.choose("#menu", "Export")
		p.fill("dialog select", format)
		file := p.download(p.confirm)
		command(t, node, "", "links", "import", tempFile(t, file))
		if format == "csv" && !strings.Contains(file, `"'=1+1;'@x, ""é"""`) {
			t.Errorf("a spreadsheet would evaluate the title:\n%s", file)
		}
		theirs := strings.Replace(command(t, node, "", "links", "export", "--to", format), "exported 1 links\n", "", 1)
		p.importFile(theirs, "Imported 0 links. 1 existed before.")
	}

	const list = "https://go.dev/\r\n\r\nhttps://go.dev/\r\nexample.com/page\r\nftp://example.com/"
	p.importFile(list, "Line 5. Long URL")
	p.importFile(list, "Imported 0 links. 3 existed before. Rejected 1 row.")
	p.importFile("\ufeffLong URL;Slug;Tags;Password;Expires;Rules\ngo.dev;sheet;a, b;;2099-01-31;no ads\ngo.dev;;;secret;\ngo.dev;;;;6/7/2099\n", "Imported 1 link. Rejected 2 rows.")
	p.lists("[data-key=sheet] .tag", "a|b")
	p.importFile("https://go.dev/,Go\n", "without a header")
	p.importFile("url\n\"https://go.dev/\n", "Line 2 has a quote")
	p.lists("#link-count", "5 links")
	p.quiet("status of 503")
}

// The page reads files as spreadsheets save them.
func TestSpreadsheets(t *testing.T) {
	p := open(t, 1280, single(t).URL+"/ui/")
	const keyed = "url;key;short_url\ngo.dev;"
	for file, want := range map[string]string{
		"sep=;\nOur links, 2027;\n\n\"a, b\";url\nx;go.dev": "5 https://go.dev",
		"\xff\xfea\x00.\x00b\x00":                           "1 https://a.b",
		"\"https://go.dev/1,2\"\r\n":                        "1 https://go.dev/1,2",
		"url;forward_query;paused\ngo.dev;FALSCH;FAUX":      "2 https://go.dev",
		"url;forward_query\ngo.dev;WAHR":                    "2 https://go.dev,true",
		"url;forward_query\ngo.dev;maybe":                   "2 Pass on query parameters: write “maybe” as true or false",
		keyed + "1-Dec;s.io/dec1":                           "2 https://go.dev,dec1",
		keyed + "05. Jan;s.io/5-1":                          "2 https://go.dev,5-1",
		keyed + "123;s.io/00123":                            "2 https://go.dev,00123",
		keyed + "1,00E+05;s.io/1e5":                         "2 https://go.dev,1e5",
		keyed + "#NAME?;s.io/-a":                            "2 https://go.dev,-a",
		keyed + "2027;s.io/2026":                            "2 https://go.dev,2027",
		keyed + "2-Dec;s.io/dec1":                           "2 https://go.dev,2-Dec",
		keyed + ";s.io/old/":                                "2 https://go.dev,old",
	} {
		got := evaluate[string](p, fmt.Sprintf(`import("./import-file.js")
			.then(({ readFile }) => readFile(new Blob([Uint8Array.from("% #x".split(" "))])))
			.then(({ rows }) => rows.map((row) => row.line + " " + (row.reason ?? Object.values(row.link))).join("|"), String)`, file))
		if got != want {
			t.Errorf("%q is read as %q, want %q", file, got, want)
		}
	}

	// A corrected file keeps its name.
	p.click("#files")
	p.choose("#menu", "Import")
	path := tempFile(t, "go.dev/caf\xe9")
	p.upload(path)
	p.shows("dialog", "save it as “CSV UTF-8”")
	if err := os.WriteFile(path, []byte("go.dev/café"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.upload(path)
	p.shows("dialog", "The file has 1 row")
}
