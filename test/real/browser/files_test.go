package browser

import (
	"strings"
	"testing"
)

func TestImportAndExport(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "create", "https://go.dev/a,b;=1", "--alias", "007", "--title", `=1+1;@x, "é"`,
		"--tag", "a;b", "--tag", "-c", "--ttl", "24h", "--max-visits", "5")
	p := open(t, 1280, node.URL+"/ui/#links")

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
		if format == "csv" && (!strings.Contains(file, ",version\n'007,") || !strings.HasSuffix(file, ",0\n")) {
			t.Errorf("the file lacks the mark of the key, or the version, of --spreadsheet:\n%s", file)
		}
		if marked := strings.HasPrefix(file, "\ufeff"); marked != (format == "csv") {
			t.Errorf("%s has a byte order mark: %t", format, marked)
		}
		theirs := strings.Replace(command(t, node, "", "links", "export", "--to", format), "exported 1 link\n", "", 1)
		p.importFile(theirs, "Imported 0 links. 1 existed before.")
	}

	// The wait for visits ends even if the answers never do. Each takes a minute on the page's clock.
	p.run(`window.minutes = 0; performance.now = () => minutes * 60_000`)
	p.intercept(`if (url.includes("visits/wait") && ++minutes < 100) return Response.json({ next_cursor: "YQ" })`)
	p.click("#files")
	p.choose("#menu", "Export")
	p.download(func() { p.click("dialog .primary") })
	p.shows("dialog .report", "Their visits may be short: The cluster has not counted the latest visits in time.")
	p.choose("dialog", "Close")
	p.run(`delete performance.now`)

	importLikeTheCommand(p, node)
	p.quiet("status of 503")
}
