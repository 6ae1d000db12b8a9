package browser

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The selection has only links of the list, wherever they are, and a dialog names them all.
func TestTheSelectionFollowsTheList(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	seed(t, node, 60)
	p := open(t, 1280, node.URL+"/ui/#links?order=key&state=active")

	// One link leaves by the user's hand, and one on another page by that of another client.
	p.click("#select-page")
	p.act("k001", "Pause")
	p.lists("#link-count, #selected", "59 links|49 selected")
	p.click("#next")
	kgs("links pause k002")
	p.reread()
	p.lists("#selected, #page-range", "48 selected, 48 on other pages|50–58 of 58 links")

	// A third leaves while the dialog is open.
	p.click("#bulk-pause")
	p.lists("dialog h2", "Pause 48 links?")
	p.shows("dialog .names", "k000, k003, ")
	p.shows("dialog .names", "k048, k049")
	p.shows("dialog", "permanent redirect for an hour")
	kgs("links delete k003 --yes")
	p.click("dialog .primary")
	p.shows("dialog .fault", "Nothing has changed yet")
	p.lists("dialog h2", "Pause 47 links?")
	p.confirm()
	p.lists("#link-count, #selected", "10 links")
}

// Some of the selected links may need no change.
func TestADialogSaysThatFewerLinksChange(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "links", "import", tempFile(t, "url,expires_at\nhttps://go.dev/1,2099-01-01T00:00:00Z\nhttps://go.dev/2,\n"))
	p := open(t, 1280, node.URL+"/ui/#links")
	p.signIn(admin, "admin")

	p.click("#select-page", "#bulk-expiry")
	p.shows("dialog .report", "1 link will change")
	p.recordToasts()
	p.confirm()
	p.until(`said === "Changed 1 link"`)

	// The user confirms before the page has counted for the new owner, who is a typo at first.
	tokenOf(t, node, admin, "write")
	command(t, node, admin, "links", "create", "https://go.dev/3", "--alias", "theirs")
	command(t, node, admin, "links", "update", "theirs", "--owner", "wendy")
	p.reread()
	p.holdTypingTimers()
	p.intercept(`if (url.includes("bulk") && !window.stalled) return (window.stalled = refuse(503, { code: "busy" }))`)
	p.click(`[aria-label="Select theirs"]`, "#bulk-owner")
	p.shows("dialog .report", "3 links selected")
	p.until(`["wendy", "write"].every((owner) => [...$("dialog input").list.options].some(({ value }) => value === owner))`)
	p.fill("dialog input", "Wendy")
	p.click("dialog .primary")
	p.shows("dialog .fault", "found no token and no link of “Wendy”. Did you mean “wendy”?")
	p.accessible("unknown-owner")
	p.fill("dialog input", "wendy")
	p.click("dialog .primary")
	p.shows("dialog .fault", "With what you entered, 2 links would change. Nothing has changed yet")
	p.confirm()

	// A click right after typing does not act on the selection of the earlier search.
	p.fill("[name=search]", "theirs")
	p.click("#bulk-delete")
	p.lists("#link-count, #selected, dialog h2", "1 link")
}

// holdTypingTimers keeps the page within the moment after a keystroke, however slow the machine is. The pause before
// a retry is as long as one of these timers, and must still end.
func (p *page) holdTypingTimers() {
	p.t.Helper()
	p.run(`const later = setTimeout;
		window.setTimeout = (work, ms) => later(work, window.event?.type === "input" ? 1e9 : ms)`)
}

// The page counts only the links that a writer can change, and warns that a writer cannot undo a deletion.
func TestTheCountsOfAWriter(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	writer, _ := tokenOf(t, node, admin, "write")
	command(t, node, admin, "links", "import", tempFile(t, "url,tags\n"+strings.Repeat("https://go.dev/theirs,sale\n", 55)))
	command(t, node, writer, "links", "import", tempFile(t, "alias,url,tags\nmine,https://go.dev/1,sale\nmine2,https://go.dev/2,\n"))
	p := open(t, 1280, node.URL+"/ui/#tags")
	p.signIn(writer, "write")

	p.act("sale", "Rename")
	p.lists("dialog :is(.names, .report)", "mine|1 link will change. Left out: 55 links of other owners.")
	p.choose("dialog", "Cancel")

	p.part("links")
	p.click("#select-page")
	p.choose("#bulk", "Select all (2 links)")
	p.click("#files")
	p.choose("#menu", "Export")
	check.Equal(t, strings.Count(p.download(p.confirm), "https://go.dev/"), 2)

	p.click("#bulk-delete")
	p.shows("dialog .notice", "only an admin can put links back")
	p.choose("dialog", "Pause instead")
	p.lists("dialog :is(h2, .names, .report)", "Pause 2 links?|mine, mine2|2 links will be paused. ")
	p.choose("dialog", "Cancel")

	// The preview knows that the writer cannot import the deleted link.
	p.act("mine", "Delete")
	p.confirm()
	p.preview("alias,url\nmine,https://go.dev/1\n")
	p.shows(".import-status", "1 will be rejected")
	p.shows(".rejected", "an admin can import it")
}

// The copy of deleted links is guarded until it is saved, and its file outlives their domain.
func TestDeletedLinksOfADeletedDomain(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	kgs("domains add go.example")
	kgs("links create https://go.dev/ --alias sale --domain go.example")
	kgs("links create https://go.dev/ --alias other")
	p := open(t, 1280, node.URL+"/ui/#links?domain=go.example")
	const warnsOfAReload = `!dispatchEvent(new Event("beforeunload", { cancelable: true }))`

	p.act("go.example/sale", "Delete")
	p.confirm()
	p.click("#deleted .close")
	p.shows("dialog", "was not downloaded: go.example/sale")
	p.choose("dialog", "Cancel")
	p.until(warnsOfAReload)

	p.part("domains")
	p.click(`#domain-list [data-key="go.example"] button`)
	p.choose("#menu", "Delete")
	p.shows("dialog", "Undo stops working for 1 deleted link")
	p.confirm()
	p.run(`location.hash = "#links?domain=go.example"`)
	p.shows("#links-fault", "go.example does not exist")
	p.lists("#link-list .name", "")

	check.Contains(t, p.download(func() { p.choose("#deleted", "Download") }), ",go.example,")
	p.until("!" + warnsOfAReload)
	p.click("#deleted .close")
	p.until(`!$("#deleted li")`)

	p.choose("#chips", "Clear all")
	p.lists("#link-count", "1 link")
}

func TestASearchForAPrintedKeyOutlastsItsLink(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "import", tempFile(t, "alias,url\nd2,https://go.dev/a\nd20,https://go.dev/b\nx,https://go.dev/d2\n"))
	p := open(t, 1280, node.URL+"/ui/#links?order=key&search=%2Fd2")
	p.lists("#link-list .short b", "/d2|/d20|/x")

	p.act("d2", "Delete")
	p.confirm()
	p.lists("#link-list .short b", "/d20|/x")
}

// An import asks before it merges hosts or drops the history of links.
func TestTheQuestionsOfAnImport(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	writer, _ := tokenOf(t, node, admin, "write")
	command(t, node, admin, "domains", "add", "go.example")
	p := open(t, 1280, node.URL+"/ui/#links")
	p.signIn(writer, "write")

	p.preview("short_url,url,created_at\nhttps://go.example/a,https://go.dev/a,2020-01-01\nhttps://old.example/b,https://go.dev/b,2020-01-01\n")
	for range 2 {
		p.until(`$(".import").ariaBusy === "false" && $("dialog .fault") && !$(".import-links")`)
		p.clickOn(`$$(".import .acts button").at(-1)`)
	}
	p.shows(".import-status", "2 rows.")
	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 2 links.")
}

// The column's select already shows Alias, so only a button can say that the numbers are meant.
func TestAnImportKeepsAliasesThatLookReformatted(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	p := open(t, 1280, node.URL+"/ui/#links")
	p.signIn(admin, "admin")

	p.preview("url,password\nhttps://go.dev/a,2027.00\n")
	p.shows(".rejected", "choose Ignore for “password”, and then Password")

	p.upload(tempFile(t, "alias,url\n2024.0,https://go.dev/a\n2025.0,https://go.dev/b\n"))
	p.shows(".rejected", `alias "2024.0": a spreadsheet may have changed this number`)
	p.click(".rejected button")
	p.shows(".import-links", "2025.0")
	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 2 links.")
}
