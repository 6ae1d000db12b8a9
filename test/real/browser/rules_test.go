package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// An owner sets rules and a password. A visitor follows a copy of the link that was exported and imported.
func TestRulesAndPassword(t *testing.T) {
	t.Parallel()
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "<p>%s %s with %d bytes", r.Method, r.URL.Path, r.ContentLength)
	}))
	t.Cleanup(target.Close)
	node := single(t)
	command(t, node, "", "links", "create", target.URL, "--alias", "original", "--redirect", "307")
	p := open(t, 360, node.URL+"/ui/#links/original")
	p.choose("#link-rules", "Add rules")
	p.choose(".rule", "Add condition")
	p.enter("[name=languages-1]", "german")
	p.shows("dialog .fault", "Rule 1: enter the address")
	p.enter("[name=url-1]", target.URL+"/app")
	p.shows("dialog .fault", `Rule 1: language "german": use a code`)
	p.focused("[name=languages-1]")
	p.fill("[name=languages-1]", "de, fr")
	p.choose("dialog", "Add rule")
	p.fill("[name=kind-2]", "query")
	p.choose(".rule + .rule", "Add condition")
	p.fill("[name=query-2-0]", "from=<b>;")
	p.fill("[name=url-2]", target.URL+"/e mail")
	p.click(".rule + .rule [title='Move up']")
	p.focused(".rule:first-child [title='Move down']")
	p.fill("[name=kind-1]", "countries")
	p.choose(".rule:first-child", "Add condition")
	p.shows("dialog .notice", "without --geoip")
	p.accessible("rule-editor")
	p.click("[title='Remove condition: Country']")

	// Neither a change of another field nor the own one, whose answer was lost, is a conflict.
	command(t, node, "", "links", "update", "original", "--title", "Theirs")
	p.intercept(`if (options.method === "PATCH" && (await node(url, options)).ok) return refuse(500, { title: "Lost" })`)
	p.click("dialog .primary")
	p.shows("dialog .fault", "Lost")
	p.intercept("")
	p.confirm()
	p.lists("#link-rules bdi", "from=<b>;|Phone or tablet|German or French")

	p.choose("#link-actions", "Edit")
	p.enter("dialog [name=password]", " sésame ")
	p.shows("#link-facts", "Password Required")
	p.fits()

	p.part("links")
	file := p.download(func() {
		p.click("#files")
		p.choose("#menu", "Export")
		p.confirm()
	})
	p.importFile(strings.ReplaceAll(file, "original", "copy"), "Imported 1 link.")
	p.act("original", "Edit")
	p.click("dialog [name=no_password]")
	p.confirm()
	p.until(`$$("[title='Has a password']").length === 1`)

	p.do(chromedp.Navigate(node.URL + "/copy/?from=%3Cb%3E%3B"))
	p.enter("#password", "sesame")
	p.shows("#problem", "Wrong password")
	p.accessible("password")
	p.enter("#password", " sésame ")
	p.shows("p", "GET /e mail with 0 bytes")
	p.quiet("status of 400", "status of 403", "status of 409", "status of 503")
}
