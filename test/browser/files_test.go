package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// importFile imports a file and waits for a message.
func (p *page) importFile(content, want string) {
	p.t.Helper()
	p.click("#files")
	p.choose("#menu", "Import")
	p.do(chromedp.SetUploadFiles(chromedp.CSS("dialog [type=file]"), []string{tempFile(p.t, content)}))
	p.until(`$("dialog .stack [role=status]").textContent`)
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
	p.importFile("\ufeffLong URL;Slug;Tags;Password;Expires\ngo.dev;sheet;a, b;;2099-01-31\ngo.dev;;;secret;\ngo.dev;;;;6/7/2099\n", "Imported 1 link. Rejected 2 rows.")
	p.lists("[data-key=sheet] .tag", "a|b")
	p.importFile("https://go.dev/,Go\n", "without a header")
	p.importFile("url\n\"https://go.dev/\n", "Line 2 has a quote")
	p.lists("#link-count", "5 links")
	p.quiet("status of 503")
}
