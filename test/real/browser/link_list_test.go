package browser

import (
	"encoding/csv"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheSelectionOutlastsAnAction(t *testing.T) {
	t.Parallel()
	node := single(t)
	seed(t, node, 110)
	p := open(t, 360, node.URL+"/ui/#links?order=key&state=active")
	p.click("#next", `[aria-label="Select k050"]`, `[aria-label="Select k051"]`)

	p.run(`scrollTo(0, document.body.scrollHeight)`)
	p.until(`$("#pager").getBoundingClientRect().bottom <= $("#bulk").getBoundingClientRect().top`)

	p.click("#bulk-tags")
	p.enter("[name=add_tags]", "sale")
	p.confirm()
	p.shows("[data-key=k051] .tags", "+1")
	p.lists("#selected, #page-range", "2 selected|51–100 of 110 links")

	// Links that no longer match leave the selection.
	p.click("#bulk-pause")
	p.confirm()
	p.lists("#selected, #page-range", "51–100 of 108 links")
	p.quiet("status of 503")
}

func TestVisitsInTheListAndInFiles(t *testing.T) {
	t.Parallel()
	node := single(t)
	seed(t, node, 3)
	p := open(t, 1280, node.URL+"/ui/#links?order=key")
	p.lists("#link-list .amount", "0|0|0")

	// The list updates its counts by itself. Go's client counts as a bot.
	visit(t, node.URL+"/k001", "")
	bot := check.Must(http.DefaultTransport.RoundTrip(check.Must(http.NewRequest("GET", node.URL+"/k001", nil))))
	bot.Body.Close()
	p.lists("#link-list .amount", "0|1|0")
	check.Until(t, check.Patience, func() (bool, string) {
		total := evaluate[int](p, `fetch("../v1/links/k001/stats").then((r) => r.json()).then((stats) => stats.visits)`)
		return total == 2, "the bot is not counted"
	})

	p.click("#files")
	p.choose("#menu", "Export")
	p.lists("dialog h2", "Export all links: 3")
	p.choose("dialog", "Cancel")

	p.click(`[aria-label="Select k001"]`, "#files")
	p.choose("#menu", "Export")
	p.lists("dialog h2", "Export the selection: 1 link")
	file := p.download(p.confirm)
	rows := check.Must(csv.NewReader(strings.NewReader(file)).ReadAll())
	check.Equal(t, len(rows), 2)
	check.Equal(t, rows[1][slices.Index(rows[0], "total_visits")], "2")
	check.Equal(t, rows[1][slices.Index(rows[0], "people_visits")], "1")

	// An import skips the column without a note.
	if out := command(t, node, "", "links", "import", tempFile(t, file)); strings.Contains(out, "people_visits") {
		t.Errorf("the import says:\n%s", out)
	}

	p.fill("[name=search]", "/k002")
	p.lists("#link-list .short b", "/k002")

	p.part("visits")
	p.click("#visit-files")
	check.Contains(t, p.download(func() { p.choose("#menu", "Visits by link") }), "\ufeffkey,")
}

func TestSearchWithALeadingSlash(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "import", tempFile(t, "alias,url\n"+
		"blog-host,https://myblog.example/\n"+
		"post,https://go.dev/blog/maps\n"+
		"tour,https://go.dev/learn\n"+
		"welcome,https://go.dev/tour/welcome\n"))

	// No link has the key blog, so the slash counts.
	p := open(t, 1280, node.URL+"/ui/#links?order=key&search=%2Fblog")
	p.lists("#link-list .short b", "/post")

	p.fill("[name=search]", "/tour")
	p.lists("#link-list .short b", "/tour|/welcome")
}

func TestDetailsOfAnImportedLink(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "import", tempFile(t, "key,alias,url,total_visits\nold,true,https://go.dev/,5\n"))
	p := open(t, 1280, node.URL+"/ui/#links/old")
	p.shows("#visit-figures", "All time 5 Bots, left out 0 Last visit Not known")

	p.choose("#link-actions", "Edit")
	p.enter("dialog [name=expires_at]", "20301-01-01T00:00")
	p.shows("dialog .fault", "Expires: enter a year of four digits")
	p.choose("dialog", "Cancel")

	p.choose("#link-rules", "Add rules")
	p.fill("[name=kind-1]", "from")
	p.choose(".rule", "Add condition")
	p.enter("[name=from-1]", "20301-01-01T00:00")
	p.shows("dialog .fault", "Rule 1: enter a year of four digits")
}

func TestThePreviewOfShortCodes(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) { command(t, node, "", strings.Fields(line)...) }
	kgs("domains add go.example")
	kgs("links create https://go.dev/other --alias used --domain go.example")
	kgs("links create https://go.dev/same --alias same --domain go.example")
	const file = "Long URL,Slug\nhttps://go.dev/1,new\nhttps://go.dev/2,used\nhttps://go.dev/3,new\nhttps://go.dev/same,same\n"

	p := open(t, 1280, node.URL+"/ui/#links")
	p.preview(file)
	p.shows(".import-links", strings.TrimPrefix(node.URL, "http://")+"/new")
	p.choose("dialog", "Cancel")

	p.run(`location.hash = "#links?domain=go.example"`)
	p.lists("#link-count", "2 links")
	p.preview(file)
	p.lists(".import-links .mono", "go.example/new|go.example/same")
	p.lists(".rejected li", "Line 3. The short code used is in use by another link|Line 4. Line 2 has another link with the alias go.example/new")

	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 1 link. 1 existed before. Rejected 2 rows.")
	p.lists(".rejected li", "Line 3. The short code used is or was in use|Line 4. Line 2 has another link with the alias go.example/new")
	p.lists("#link-count", "3 links")
}
