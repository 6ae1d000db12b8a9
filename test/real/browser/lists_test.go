package browser

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const firstKey = "#link-list tr:first-child .short b"

func TestOrdersAndFilters(t *testing.T) {
	t.Parallel()
	node := single(t)
	seed(t, node, 60)
	visit(t, node.URL+"/k007", "")
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "latest", "--title", "The Go blog", "--ttl", "1ms")
	p := open(t, 1280, node.URL+"/ui/#links")
	p.lists(firstKey, "/latest")
	p.click(`nav [href="#links"]`) // the browser must not scroll to the element with the id in the address
	p.until(`location.hash === "#links" && scrollY === 0`)
	p.until(`$$("#link-list tr")[7].getBoundingClientRect().bottom <= innerHeight`)
	p.click("#next")
	p.lists("#page-range", "51–61 of 61 links")
	p.click("#link-list .name", "#to-links")
	p.focused("#link-list .name")
	p.click("#previous")
	p.lists(firstKey, "/latest")

	p.press("/blog GO")
	p.lists("#link-count", "1 link")
	p.fill("[name=search]", node.URL+"/k042")
	p.lists("#link-list .short b", "/k042")
	p.fill("[name=search]", "")
	p.click("#show-filters")
	p.fill("[name=state]", "expired")
	p.lists("#link-list :is(.badge, .short b)", "Expired|/latest")
	p.fill("#filters [name=to]", "2020-01-01")
	p.shows("#no-links", "No links match")
	p.choose("#chips", "Clear all")
	p.lists("#link-count", "61 links")

	p.part("tags") // waits for the index of tags
	p.lists("#tag-list .tag", "even|odd|seed")
	p.click("[data-key=seed] a")
	p.fill("#filters [name=tag]", "OD")
	p.lists("[role=option] > *", "odd|30")
	p.press(kb.ArrowDown + kb.Enter)
	p.fill("[name=order]", "people")
	p.until(`location.hash.includes("people")`)
	p.do(chromedp.Reload())
	p.lists("#link-count, #chips .tag", "30 links|seed|odd")
	p.until(`$("` + firstKey + `").textContent === "/k007" || !($("#progress") || document.dispatchEvent(new Event("kgs-self")))`) // visits arrive late

	p.enter("#create [name=url]", "example.com/new") // at the top in spite of filter and order
	p.lists("#link-count, #link-list tr:first-child .name", "62 links|example.com/new")
	p.quiet("status of 503")
}

func TestBulkActions(t *testing.T) {
	t.Parallel()
	node := single(t)
	seed(t, node, 110)
	p := open(t, 1280, node.URL+"/ui/#links?order=key")
	p.click(`[aria-label="Select k001"]`)
	p.clickOn(`$('[aria-label="Select k003"]')`, chromedp.ButtonModifiers(chromedp.ModifierShift))
	p.reread()
	p.lists("#selected", "3 selected")
	p.click("#bulk-tags")
	p.enter("[name=add_tags]", "sale")
	p.enter("[name=remove_tags]", "seed")
	p.confirm()
	p.lists("[data-key=k002] .tag", "sale|even")

	p.click("#select-none", `[aria-label="Select k002"]`, "#bulk-expiry")
	p.fill("dialog [name=expires_at]", "2099-01-31T12:00")
	p.confirm()
	p.click("[data-key=k002] .name")
	p.until(`$('time[datetime^="2099-01-31T06:30:00"]')`) // the browser is in India

	command(t, node, "", "links", "update", "k000", "--not-before", "2098-01-01T00:00:00Z")
	p.click("#to-links", "#select-none", `[aria-label="Select k000"]`, "#bulk-expiry")
	p.shows("dialog .report", "0 links will change") // k000 has no expiry that an empty field could remove
	p.enter("dialog [name=expires_at]", "2097-01-31T12:00")
	p.shows("dialog .report", "such as k000: it would expire before it is active.")
	p.choose("dialog", "Close")

	p.part("tags")
	p.act("sale", "Rename")
	p.shows("dialog .report", "3 links will change")
	p.enter("dialog input", "a & b, c")
	p.lists("#tag-list .tag", "a & b, c|even|odd|seed")
	p.act("seed", "Delete")
	p.confirm()
	p.lists("#tag-list :is(.tag, .amount)", "a & b, c|3 links|even|55 links|odd|55 links")

	p.part("links")
	p.click("#show-filters")
	p.enter("#filters [name=tag]", "a & b, c")
	p.lists("#link-count, #chips .tag", "3 links|a & b, c")

	p.part("tags")
	p.click("[data-key=odd] a")
	p.lists("#link-count, #links-notice", "55 links")
	p.click("#select-page", "#select-matching", "#bulk-delete")
	p.shows("dialog .report", "55 links will be deleted")
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "spared", "--tag", "odd")
	backdated := filepath.Join(t.TempDir(), "links.csv")
	if err := os.WriteFile(backdated, []byte("url,tags,created_at\nhttps://go.dev/old,odd,2020-01-01\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	command(t, node, "", "links", "import", backdated)
	p.click("dialog .primary")
	p.shows("dialog .fault", "More links match now")
	p.shows("dialog .report", "56 links will be deleted")
	p.confirm()
	p.lists("#link-list .short b", "/spared")
	p.focused("#links-title")
	p.choose("#chips", "Clear all")
	p.lists("#link-count", "56 links")
	p.quiet("status of 503")
}
