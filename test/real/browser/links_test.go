package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A user shortens a URL, looks at its visits, changes it and deletes it.
func TestLink(t *testing.T) {
	t.Parallel()
	node := single(t)
	p := open(t, 360, node.URL+"/")
	p.lists("main h1", "Keys")
	p.press(kb.Tab + kb.Enter) // the first tab stop skips the navigation
	p.focused("main")

	p.part("links")
	p.shows("#no-links", "No links yet. Paste a URL above.")
	p.enter("#create [name=url]", " example.com/my page?q=<b>&é\u00a0x ")
	p.until(`!$("#progress") && $("#link-count").textContent === "1 link"`)
	p.focused("#link-list .new [title=Copy]")
	p.click("#link-list .name")
	p.lists("#link-facts a", "https://example.com/my%20page?q=<b>&é%C2%A0x")
	p.until(`$(".qr img").naturalWidth > 0`)
	if kinds := evaluate[string](p, `Promise.all($$(".qr a[download]").map(async (a) => (await fetch(a.href)).headers.get("Content-Type"))).then(String)`); kinds != "image/png,image/svg+xml" {
		t.Errorf("the QR code is offered as %s", kinds)
	}

	p.run(`getSelection().selectAllChildren($("#link-facts a"))`)
	visit(t, evaluate[string](p, `$("#link-short a").href`), "https://news.example/today")
	p.shows("#visit-figures", "In this range 1 All time 1 Bots, left out 0")
	p.lists("#tops bdi", "news.example|Firefox|Linux")
	p.until(`String(getSelection()).startsWith("https://example.com")`)
	past := time.Now().AddDate(0, 0, -10)
	p.fill("#range [name=from]", past.AddDate(0, 0, -3).Format(time.DateOnly))
	p.fill("#range [name=to]", past.Format(time.DateOnly))
	p.click("#theme")
	p.choose("#menu", "Dark")
	p.do(chromedp.Reload())
	p.shows("#visit-figures", "In this range 0 All time 1")
	p.until(`$$(".bars i").length === 4 && getComputedStyle(document.body).colorScheme === "dark"`)
	p.choose("#presets", "7 days")
	p.until(`$$(".bars i").length === 7 && $$('.bars i[data-tip$=": 1 visit"]').length === 1`)
	p.ticksMatchBars(4)

	p.choose("#link-actions", "Edit")
	p.run("history.back()")
	p.focused("#links *")
	p.until(`!$("dialog")`)
	p.lists("#link-list .amount", "1")
	p.run("history.forward()")
	p.choose("#link-actions", "Edit")
	p.fill("dialog [name=not_before]", "2098-01-31T12:00")
	p.enter("dialog [name=max_visits]", "5")
	p.shows("#link-facts", "Active from 31 Jan 2098, 12:00 Expires Never Visit limit 5 of 5 left Redirect Temporary (302)")
	p.shows("#link-short", "Scheduled")
	p.until(`$(".qr img").naturalWidth > 0`)
	p.quiet("status of 503")

	hash := evaluate[string](p, "location.hash")
	p.choose("#link-actions", "Delete")
	p.confirm()
	p.shows("#no-links", "No links yet")
	p.focused("#links-title")
	p.run(fmt.Sprintf("location.hash = %q", hash))
	p.shows("#link-fault", "does not exist")
}

// An error names the field as the page labels it, and appears below it.
func TestMistakes(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "taken", "--title", "\u202egpj.exe")
	p := open(t, 360, node.URL+"/ui/#links")
	p.lists("#link-list .name", `\u202egpj.exe`) // a title cannot turn text around
	p.click("#show-options")
	for _, tt := range []struct{ field, value, want string }{
		{"url", "mailto:me@example.com", "Long URL: enter a web address"},
		{"url", "https://go.dev/" + strings.Repeat("x", 3000), "Long URL: use 1 to 2048 bytes"},
		{"url", "go.dev/a https://go.dev/b", "Long URL: the URL contains a space"},
		{"alias", "taken", "Alias: it is or was in use"},
		{"title", strings.Repeat("x", 513), "Title: at most 512"},
		{"tags", strings.Repeat("x", 65), "use 1 to 64 characters"},
		{"max_visits", "0", "Visit limit: enter a whole number from 1"},
		{"expires_at", "2020-01-01T00:00", "Expires: choose a time in the future"},
	} {
		control := "#create [name=" + tt.field + "]"
		p.fill("#create [name=url]", "go.dev")
		p.fill(control, tt.value)
		p.click("#create .primary")
		p.shows("#create .fault", tt.want)
		p.focused(control + "[aria-invalid]")
		p.until(`$$("#create .fault").length === 1 && ((field, error) =>
			field.top >= 0 && error.top >= field.bottom && error.top < field.bottom + 100 && error.bottom < innerHeight + 1
		)(document.activeElement.getBoundingClientRect(), $("#create .fault").getBoundingClientRect())`)
		p.fill(control, "")
	}
	p.press("01")
	p.click("#show-options", "#create .primary")
	p.shows("#create .fault", "Expires: the date or the time is incomplete")
	p.focused("[name=expires_at]")
	p.lists("#link-count", "1 link")
}

// An edit does not silently overwrite another one, and rows keep the focus when they change or move.
func TestConcurrentEdits(t *testing.T) {
	t.Parallel()
	node := single(t)
	for _, key := range []string{"one", "two"} {
		command(t, node, "", "links", "create", "https://go.dev/", "--alias", key, "--tag", "Berlin, Germany")
	}
	p := open(t, 1280, node.URL+"/ui/#links?order=updated")
	p.act("one", "Edit")
	p.fill("dialog [name=tags]", "q3")
	command(t, node, "", "links", "update", "one", "--title", "Theirs")
	p.click("dialog .primary")
	p.shows("dialog .fault", "Title is now “Theirs”")
	p.confirm()
	p.lists("#link-list tr:first-child :is(.name, .tag)", "Theirs|Berlin, Germany|q3")
	p.focused(`[aria-label="Actions for one"]`)

	p.act("one", "Delete")
	p.reread()
	p.confirm()
	p.lists("#link-count", "1 link")
	p.focused("[data-key=two] *")
}
