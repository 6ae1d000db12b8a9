package browser

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// upload chooses a file in the dialog and waits until the node has read it.
func (p *page) upload(path string) {
	p.t.Helper()
	p.until(`$(".import")`)
	p.run(`$(".import").ariaBusy = null`)
	// A closed dialog stays in the document until the next frame.
	p.do(chromedp.SetUploadFiles(chromedp.CSS("dialog[open] [type=file]"), []string{path}))
	p.until(`$(".import").ariaBusy === "false"`)
}

func (p *page) preview(content string) {
	p.t.Helper()
	p.click("#files")
	p.choose("#menu", "Import")
	p.upload(tempFile(p.t, content))
}

// importFile imports a file and waits for a message.
func (p *page) importFile(content, want string) {
	p.t.Helper()
	p.preview(content)
	p.click("dialog .primary")
	p.until(`$("dialog .fault") || !$("dialog .primary")`)
	p.shows("dialog", want)
	p.click("dialog [value=cancel]")
}

// asExcelSaves returns a table as Unicode text of Excel: tabs, CRLF and UTF-16. It is also compressed.
func asExcelSaves(table string) string {
	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.NewReplacer(",", "\t", "\n", "\r\n").Replace(table))) {
		w.Write([]byte{byte(unit), byte(unit >> 8)})
	}
	w.Close()
	return file.String()
}

// A row exists before only if it equals its link in every field. So the page and the command agree on every row.
func importLikeTheCommand(p *page, node *proc.Node) {
	t := p.t
	table := "Long URL,Custom Alias,Title,Labels,Active From,Expires,Visit Limit,Redirect,Forward Query,Password\n" +
		"https://go.dev/?a=<b>&é,,Line\u2028two,a;b,2098-01-01,2099-01-31 12:00,5,307,WAHR,\n" +
		"https://go.dev/,spring,=1+1,,,2099-01-31,,,,sesame\n" +
		strings.Repeat("https://go.dev/twice,,,,,,,,,\n", 2)
	p.importFile(asExcelSaves(table), "Imported 4 links.")
	byCommand := func(want string) {
		t.Helper()
		if out := command(t, node, "", "links", "import", "--keep-codes", tempFile(t, table)); !strings.Contains(out, want) {
			t.Errorf("the command says:\n%s", out)
		}
	}
	byCommand("4 of them existed before")

	// Both create a deleted link again, under the same idempotency key.
	command(t, node, "", "links", "delete", "--tag", "a", "--yes")
	byCommand("3 of them existed before")
	command(t, node, "", "links", "delete", "--tag", "a", "--yes")
	p.importFile(table, "Imported 1 link. 3 existed before.")
	byCommand("4 of them existed before")

	// The user names the column with the URLs, decides about one that stops its row, and wants a second link.
	const foreign = "Alt,Neu,Usage Cap\nhttps://go.dev/old,https://go.dev/new,5\n"
	command(t, node, "", "links", "import", "--map", "Neu=url", "--ignore", "Usage Cap", tempFile(t, foreign))
	p.preview(foreign)
	p.shows("dialog .fault", "import “Alt” as Long URL or import “Neu” as Long URL")
	p.fill("[data-column=Neu]", "url")
	p.shows(".rejected", "or ignore it")
	p.fill("[data-column='Usage Cap']", "")
	p.click("[name=anew]")
	p.until(`$(".import").ariaBusy === "false"`)
	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 1 link.")
}

// A form adds a missing scheme, but an import does not. So its advice must differ from that of a form.
func TestImportAdvisesAScheme(t *testing.T) {
	t.Parallel()
	p := open(t, 1100, single(t).URL+"/ui/#links")

	p.preview("url,title\nexample.com/page,A\n")
	p.shows(".rejected", "must begin with https://")
	p.click("dialog [value=cancel]")

	p.preview("https://go.dev/,start\n")
	p.shows("dialog .fault", "if each line is one URL, choose the format “One URL per line”")
	p.quiet("status of 400")
}

func TestImportAsksAboutSheetsAndHiddenRows(t *testing.T) {
	t.Parallel()
	p := open(t, 360, single(t).URL+"/ui/#links")

	draft := strings.Replace(xlsxtest.Rows("https://go.dev/draft|draft"), "<row", `<row hidden="1"`, 1)
	book := string(xlsxtest.Book{Sheets: []xlsxtest.Sheet{
		{Name: "Spring", Rows: xlsxtest.Rows("url|alias", "https://go.dev/spring|spring")},
		{Name: "Autumn", Rows: xlsxtest.Rows("url|alias", "https://go.dev/autumn|autumn") + draft},
	}}.File())
	answer := func(text string) {
		t.Helper()
		p.choose(".import .acts", text)
	}

	p.preview(book)
	p.shows("dialog .fault", `the workbook has links in "Spring", "Autumn".`)
	p.shoot("import-sheets")
	answer("Import “Autumn”")
	p.shows("dialog .fault", "Line 3: the row is hidden or filtered out.")
	answer("Import hidden rows too")
	p.shows(".import-links", "/draft go.dev/draft")

	// The answers hold for one file.
	p.upload(tempFile(t, book))
	answer("Import “Autumn”")
	p.shows("dialog .fault", "Line 3: the row is hidden")
	answer("Skip hidden rows")
	p.shows(".import-notes", "the row is hidden or filtered out, and so is not imported")
	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 1 link.")
}

// A sheet whose codes kgs does not find gets new keys only after the page has said so.
func TestImportOfUnknownColumns(t *testing.T) {
	t.Parallel()
	for _, width := range []int64{360, 1100} {
		p := open(t, width, single(t).URL+"/ui/#links")
		p.preview("Source,Landing page,Valid until,Max visits\n/teaser,TBD,,\n" +
			"/spring,https://go.dev/spring,2099-03-14,\n/jobs,https://go.dev/jobs,,\n")
		p.shows(".import-notes", "The links get new keys")
		p.shows(".import-question", "Does the preview look right?")
		p.until(`!$("[name=keep_codes]").checked`)
		p.shoot("import-guessed")

		p.fill("[data-column=Source]", "code")
		p.shows(".import-links", "/spring go.dev/spring")
		p.until(`$("[name=keep_codes]").checked`)

		// A caller that asks for the codes gets no links without them.
		p.fill("[data-column=Source]", "")
		p.until(`!$("[name=keep_codes]").checked`)
		p.click("[name=keep_codes]")
		p.shows("dialog .fault", "No column is known to have short codes")

		p.fill("[data-column=Source]", "code")
		p.shows(".import-links", "/jobs go.dev/jobs")
		p.click("dialog .primary")
		p.shows("dialog .report", "Imported 2 links. Rejected 1 row.")
	}
}

func TestImportDialog(t *testing.T) {
	t.Parallel()
	node := single(t)
	p := open(t, 360, node.URL+"/ui/#links")

	// A corrected file keeps its name.
	p.click("#files")
	p.choose("#menu", "Import")
	path := tempFile(t, "https://go.dev/caf\xe9\n")
	p.upload(path)
	p.shows("dialog .fault", "not valid UTF-8")
	const file = "Long URL,Slug,Remark,Max Visits\nhttps://go.dev/,go,<img src=x>,\nftp://go.dev/,ftp,,\nhttps://go.dev/2,go,,\nhttps://go.dev/3,,,many\n"
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	p.upload(path)
	p.shows(".import-status", "4 rows, of which 3 will be rejected")
	p.fill("[data-column=Remark]", "title")
	p.shows(".import-links", "/go <img src=x> go.dev/")
	p.accessible("import")

	// The answer to the first batch is lost after it has taken effect.
	p.intercept(`if (url.includes("batch") && !window.dropped && (await node(url, options)).ok) return (window.dropped = refuse(500, { title: "Lost" }))`)
	p.click("dialog .primary")
	p.shows("dialog .fault", "Lost. Press Import to continue.")
	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 1 link. Rejected 3 rows.")
	p.shows(".rejected", "Line 4. Line 2 has another link with the alias go")
	rejects := p.download(func() { p.choose("dialog", "Download") })
	check.True(t, strings.HasPrefix(rejects, "\ufeff"), "the file has a byte order mark")
	p.click("dialog [value=cancel]")
	p.importFile(strings.NewReplacer("ftp:", "https:", "/2,go", "/2,two", ",many", ",3").Replace(rejects), "Imported 3 links.")
	p.lists("#link-count", "4 links")

	// The page repeats this batch by itself. A row without a code has the same idempotency key in every import.
	p.intercept(`if (url.includes("batch") && !window.cut && (await node(url, options)).ok) return (window.cut = refuse(502, { title: "Lost" }))`)
	p.importFile("https://go.dev/lost\n", "Imported 1 link. 1 of them may have existed before.")

	importInBatches(p)
	p.quiet("status of 400", "status of 503")
}

// Batches keep their limits and those of a proxy, and only the lines that the cluster could not take are sent again.
func importInBatches(p *page) {
	p.run(`window.sizes = []`)
	p.intercept(`if (!url.includes("batch")) return;
		const lines = options.body.trimEnd().split("\n");
		const answer = (line, i) => (sizes.length === 1 && i < 2 ? [{ status: 503, code: "busy" }, { status: 400, code: "invalid_request", detail: "not this one" }][i] : {});
		sizes.push(lines.length);
		if (lines.length > 400) return new Response("<html>", { status: 413 });
		return new Response(lines.map(answer).map((line) => JSON.stringify(line)).join("\n"))`)
	file := "url,password\n" + strings.Repeat("https://go.dev/,sesame\n", 17) + strings.Repeat("https://go.dev/,\n", 500)
	p.importFile(file, "Not this one")
	if sizes := fmt.Sprint(evaluate[[]int](p, "sizes")); sizes != "[16 500 250 250 2]" {
		p.t.Errorf("the batches have %s lines", sizes)
	}
}
