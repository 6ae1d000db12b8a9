package browser

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestCodes(t *testing.T) {
	t.Parallel()
	node := single(t)
	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.shows("#no-vouchers", "Create one")
	p.accessible("no-vouchers")
	p.choose("#no-vouchers", "New key space")
	p.shows("dialog", "no effect until the cluster requires tokens")
	p.enter("dialog [name=name]", "gifts")
	p.shows("#code-list", "No codes have been issued")
	p.focused("#issue-codes")

	const label = "<b>=spring"
	p.click("#issue-codes")
	p.fill("dialog [name=label]", label)
	p.fill("dialog [name=uses]", "2")
	p.enter("dialog [name=expires_at]", "2001-01-31T12:00")
	p.shows("dialog .fault", "Expires: choose a time in the future")
	p.accessible("issue-codes")
	p.fill("dialog [name=expires_at]", "2999-01-31T12:00")
	p.confirm()
	codes := strings.Fields(p.text("#issued pre"))
	p.shows("#issued .expiry", "Valid until 31 Jan 2999, 12:00")
	p.shows("#code-list tbody", label+" 5 codes, 2 uses each")
	p.shows("#code-list tbody", "0 of 10 uses 0 %")

	p.enter("#check-code [name=code]", codes[0][1:])
	p.shows("#code-state", "Mistyped")
	p.enter("#check-code [name=code]", " "+strings.ToLower(codes[0]))
	p.shows("#code-state", "31 Jan 2999, 12:00")
	for _, reference := range []string{"<i>1", "2"} {
		p.choose("#code-state", "Redeem")
		p.fill("dialog [name=reference]", reference)
		p.confirm()
		p.shows("#code-state", reference)
	}
	p.shows("#code-state", "It has no use left")
	p.shows("#code-list tbody", "2 of 10 uses 20 %")
	p.shows("#code-totals", "5 issued, 1 redeemed")
	p.click(`[aria-label="Undo 2"]`)
	p.confirm()
	p.shows("#code-state", "1 of 2")
	p.shows("#code-list tbody", "1 of 10 uses 10 %")
	p.accessible("codes")

	extend := func(item, time string) {
		p.click("#code-list .col-menu button")
		p.choose("#menu", item)
		p.fill("dialog [name=expires_at]", time)
		p.confirm()
	}
	extend("Extend", "")
	p.shows("#code-state", "Expires Never")
	extend("Set an expiry", "3000-02-01T08:00")
	p.shows("#code-state", "1 Feb 3000, 08:00")
	p.shows("#code-list tbody", "1 Feb 3000")

	p.choose("#code-state", "Revoke")
	p.confirm()
	p.shows("#code-state .badge", "Revoked")
	p.choose("#code-kinds", "Labels")
	p.shows("#code-list tbody", "5 codes, 1 redemption, 1 revoked")
	if file := p.download(func() { p.act(label, "Redemptions of this label") }); strings.Count(file, codes[0]) != 2 {
		t.Errorf("the file has:\n%s", file)
	}

	// The newest batches come first, so the one with the label moves to the second page.
	p.run(`Promise.all(Array.from({ length: 25 }, () => fetch("../v1/keys", { method: "POST", body: new Blob(['{"keyspace":"gifts"}']) }))).then(() => { window.issued = true; })`)
	p.until(`window.issued === true`)
	late := strings.TrimSpace(command(t, node, "", "keys", "take", "--keyspace", "gifts", "--label", "late"))
	p.choose("#code-kinds", "Batches")
	p.lists("#code-list tr:first-child .name", "late")
	p.choose("#code-list", "Next")
	p.lists("#code-list .name", "No label|"+label)
	p.click("#code-list a.name")
	p.lists("#code-filter button, #code-list .name", label+"|"+label)
	p.focused("#code-filter button")
	p.click("#code-filter button")
	p.focused("#code-kinds button")
	p.choose("#code-kinds", "Labels")
	p.act(label, "Batches with this label")
	p.focused("#code-filter button")
	p.click("#code-list .col-menu button")
	p.choose("#menu", "Revoke")
	p.shows("dialog", "Revoke the 5 codes")
	p.shows("dialog", "Label: "+label+" · 4 unspent")
	p.accessible("revoke-batch")
	p.confirm()
	p.lists("#code-list .badge", "Revoked")
	p.until(`!$("#issued li")`)
	p.quiet("status of 400")

	// Another cluster cannot know the redemptions since the backup.
	backup := filepath.Join(t.TempDir(), "backup")
	command(t, node, "", "snapshot", "save", backup)
	other, admin := guarded(t)
	command(t, other, admin, "snapshot", "restore", backup, "--floor", "auto", "--yes")
	p = open(t, 360, other.URL+"/ui/#vouchers")
	p.signIn(admin, "admin")
	p.shows("#health[data-state=bad]", "Steps to finish")
	p.enter("#check-code [name=code]", late)
	p.shows("#code-state .badge", "Valid")
	p.shows("#code-list", "Next")
	p.run(`scrollTo(0, 0)`)
	p.accessible("lost-redemptions")
	p.choose("#lost", "Accept lost redemptions")
	p.confirm()
	command(t, other, admin, "keyspace", "confirm")
	p.lists("#health-text, #lost p", "Healthy")

	p.part("tokens")
	p.click("#new-token [value=gifts]")
	p.fill("#new-token [name=role]", "keys")
	p.click("#new-token [name=checkout]")
	p.enter("#new-token [name=name]", "shop")
	p.shows("#token-list", "Can verify, redeem and undo codes of gifts.")
	p.quiet("status of 401")
}

func TestABatchWithAStartInGroups(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	kgs("keyspace create gifts --alphabet crockford32 --length 12 --prefix SALE --redeemable")
	kgs("keyspace create dashes --alphabet chars:a- --length 60 --prefix D- --redeemable")

	for _, c := range []struct {
		width              int64
		space, start, form string
	}{
		{360, "gifts", "SALE-", `^(SALE(-\w{4}){3}\n){5}$`},
		{1280, "dashes", "D-", `^(D-[a-]{4}( [a-]{4}){14}\n){5}$`},
	} {
		p := open(t, c.width, node.URL+"/ui/#vouchers?keyspace="+c.space)
		p.click("#issue-codes")
		p.fill("dialog [name=label]", "black-friday")
		p.fill("dialog [name=not_before]", "2998-01-31T12:00")
		p.fill("dialog [name=expires_at]", "2999-01-31T12:00")
		p.enter("dialog [name=group]", "0")
		p.shows("dialog .fault", "groups of: enter a whole number")
		p.fill("dialog [name=group]", "4")
		p.shows("dialog", "4 prints codes like "+c.start)
		p.accessible("issue-" + c.space)
		p.confirm()
		p.shows("#issued .expiry", "Valid from 31 Jan 2998, 12:00 until 31 Jan 2999, 12:00")
		p.lists("#code-list .badge", "From 31 Jan 2998")

		file := p.download(func() { p.choose("#issued", "Download") })
		if !regexp.MustCompile(c.form).MatchString(file) {
			t.Fatalf("the file has %q, want %s", file, c.form)
		}
		code, _, _ := strings.Cut(file, "\n")
		p.enter("#check-code [name=code]", code)
		p.shows("#code-state", "Active from 31 Jan 2998, 12:00")
		p.accessible("scheduled-" + c.space)

		moveStart := func(item, time string) {
			p.click("#code-list .col-menu button")
			p.choose("#menu", item)
			p.enter("dialog [name=not_before]", time)
		}
		moveStart("Change the start", "")
		p.lists("#code-state .badge, #code-list .badge, dialog", "Valid")
		moveStart("Pause", "")
		p.shows("dialog .fault", "Active from: choose a time in the future")
		p.enter("dialog [name=not_before]", "3000-01-01T00:00")
		p.shows("dialog .fault", "Active from: choose a time before the expiry")
		p.enter("dialog [name=not_before]", "2997-01-01T00:00")
		p.shows("#code-state .badge", "Not valid yet")
		p.quiet("status of 400")
	}
}

func TestDownloadOfABatch(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	kgs := func(line string) string { return command(t, node, admin, strings.Fields(line)...) }
	kgs("keyspace create gifts --alphabet crockford32 --length 12 --prefix SALE --redeemable --restricted=false")
	kgs("codes issue --keyspace gifts --label other")

	// The batch has two pages.
	issued := kgs(`codes issue --keyspace gifts -n 10001 --group 4 --label =A1,"ü"`)
	issued = issued[strings.Index(issued, "SALE-"):] // after the notes
	first, _, _ := strings.Cut(issued, "\n")
	kgs("codes redeem --keyspace gifts --reference 1 " + first)

	p := open(t, 360, node.URL+"/ui/#vouchers")
	p.signIn(admin, "admin")
	save := func(format, group string) string {
		p.click("#code-list .col-menu button")
		p.choose("#menu", "Download the codes")
		p.shows("dialog", "Download the 10,001 codes")
		p.fill("dialog [name=format]", format)
		p.fill("dialog [name=group]", group)
		p.accessible("download-batch")
		return p.download(p.confirm)
	}

	check.True(t, save("txt", "4") == issued, "the text is the issued file")
	csv := strings.TrimPrefix(save("csv", ""), "\ufeff")
	check.Contains(t, csv[:300], `,"'=A1,""ü""",redeemed,0,2`)
	check.True(t, csv == kgs(`codes list --keyspace gifts --csv --label =A1,"ü"`), "the CSV is that of the command")

	// Only admins are offered the download, and to revoke the batches of others.
	editor := regexp.MustCompile(`kgs_\S+`).FindString(kgs("token create --role editor"))
	p.signOut()
	p.signIn(editor, "editor")
	p.click("#code-list .col-menu button")
	p.lists("#menu button", "Batches with this label|Redemptions of this label")
	p.quiet("status of 401")
}

func TestUndoingARedemptionThatIsNotListed(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	kgs("keyspace create gifts --alphabet crockford32 --length 12 --redeemable")
	words := strings.Fields(kgs("codes issue --keyspace gifts --uses 500"))
	code := words[len(words)-1] // after the note about the batch

	p := open(t, 360, node.URL+"/ui/#vouchers")
	p.shows("#code-list", "500 uses")
	p.run(`Promise.all(Array.from({ length: 101 }, (_, n) => {
		const body = JSON.stringify({ keyspace: "gifts", code: "` + code + `", reference: "order-" + (100 + n) });
		return fetch("../v1/codes/redeem", { method: "POST", body: new Blob([body]) });
	})).then(() => { window.redeemed = true; })`)
	p.until(`window.redeemed === true`)

	p.enter("#check-code [name=code]", code)
	p.shows("#code-state", "399 of 500")
	p.fits()
	p.choose("#code-state", "Undo by reference")
	p.enter("dialog [name=reference]", "order-2000")
	p.shows("dialog .fault", "has not redeemed this code")
	p.accessible("undo-by-reference")
	p.enter("dialog [name=reference]", "order-200")
	p.shows("#code-state", "400 of 500")
	p.quiet()
}

// One field finds the codes of all key spaces.
func TestLookingUpACodeOfAnotherKeyspace(t *testing.T) {
	t.Parallel()
	node := single(t)
	kgs := func(line string) string { return command(t, node, "", strings.Fields(line)...) }
	kgs("keyspace create gifts --alphabet crockford32 --length 12 --prefix G- --check --redeemable")
	kgs("keyspace create invites --alphabet crockford32 --length 12 --prefix N- --check --redeemable")
	code := strings.TrimSpace(kgs("keys take --keyspace invites --label friends"))

	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.shows("#code-list", "No codes")
	p.enter("#check-code [name=code]", strings.ToLower(code[:6]+" "+code[6:]))
	p.shows("#code-state", "Key space invites")
	p.click("#code-state .close")
	p.until(`!$("#code-state .badge")`)

	// Standalone key spaces can have the same form, and an alphabet can have the characters that elsewhere only separate.
	for _, form := range []string{
		"pins-a --alphabet digits --length 18 --standalone",
		"pins-b --alphabet digits --length 18 --standalone",
		"dashes --alphabet chars:_- --length 60 --prefix D",
	} {
		name, _, _ := strings.Cut(form, " ")
		kgs("keyspace create --redeemable " + form)
		p.until(`$("#code-space").textContent.includes("` + name + `")`)
		p.enter("#check-code [name=code]", strings.TrimSpace(kgs("keys take --keyspace "+name)))
		p.shows("#code-state", "Key space "+name)
	}
	p.enter("#check-code [name=code]", strings.Repeat("1", 18))
	p.shows("#code-state", "Nobody has received this code. It has the form of pins-a.")

	p.fill("#code-space", "invites")
	p.lists("#code-list .name", "friends")
	p.part("keys")
	p.part("vouchers")
	p.until(`$("#code-space").value === "invites"`)
	p.quiet()
}

// issue issues codes of the chosen key space.
func (p *page) issue(count string) {
	p.t.Helper()
	p.click("#issue-codes")
	p.fill("dialog [name=count]", count)
	p.confirm()
}

// refuseReload expects the browser to ask before a reload, and stays on the page.
func (p *page) refuseReload() {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, check.Patience)
	defer cancel()
	questions := chromedp.Events(ctx, cdppage.JavascriptDialogOpening)
	p.run(`setTimeout(() => location.reload())`)
	for _, err := range questions {
		if err == nil {
			_, err = chromedp.Call(ctx, cdppage.HandleJavaScriptDialog, cdppage.HandleJavaScriptDialogParams{})
		}
		if err != nil {
			p.t.Fatal(err)
		}
		return
	}
	p.t.Fatal("the browser has not asked")
}

func TestUnsavedCodesSurviveAReload(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "keyspace", "create", "pins", "--alphabet", "digits", "--length", "6", "--prefix", "P-", "--redeemable", "--restricted=false")
	p := open(t, 360, node.URL+"/ui/#vouchers")
	p.click("#issue-codes")
	p.shows("dialog", "Not restricted")
	p.enter("dialog [name=count]", "2000")
	p.shows("#issued .notice", "guess")
	p.click("#issued .close")
	p.shows("dialog", "2,000 codes: Copy or download the codes")
	p.choose("dialog", "Cancel")
	p.fits()

	p.run(`navigator.clipboard.writeText = () => Promise.reject(); document.execCommand = () => false`)
	p.recordToasts()
	p.choose("#issued", "Copy codes")
	p.until(`said.includes("Not copied")`)
	p.refuseReload()

	p.issue("3")
	p.shows("#issued li", "3 codes")
	p.lists("#issued .expiry", "")
	p.run(`navigator.clipboard.writeText = async () => {}; $("#issued li").scrollIntoView()`)
	p.choose("#issued", "Copy codes")
	p.part("keys")
	p.refuseReload() // for the first take

	p.part("vouchers")
	p.download(func() { p.choose("#issued li:last-child", "Download") })
	p.run(`setTimeout(() => location.reload())`)
	p.until(`$("#issue-codes") && !$("#issued li")`)
	p.quiet()
}

func TestUnsavedCodesAndSigningOut(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "keyspace", "create", "gifts", "--alphabet", "hex", "--length", "12", "--redeemable", "--restricted=false")
	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.click("[name=remember]")
	p.signIn(admin, "admin")
	p.issue("3")
	p.shows("#issued li", "3 codes")
	forget := func() {
		p.click("#account")
		p.choose("#menu", "Forget the token")
		p.shows("dialog", "3 codes: Copy or download the codes")
	}
	forget()
	p.choose("dialog", "Cancel")

	// Signing out in another tab hides the codes until their owner is back.
	other := openTab(t, p.ctx, 1280, node.URL+"/ui/#links")
	other.shows("#role", "admin")
	other.signOut()
	p.until(`$("#sign-in") && !$("#issued li")`)
	stranger, _ := tokenOf(t, node, admin, "keys")
	other.click("[name=remember]")
	other.signIn(stranger, "keys")
	p.shows("#sign-in .fault", "Another tab has signed in as keys. To save what this page holds, sign in as ")
	p.signIn(admin, "admin")
	p.shows("#issued li", "3 codes")

	forget()
	p.click("dialog .primary")
	p.until(`$("#sign-in") && !document.querySelector("#issued li")`)
}

func TestANewBatchFollowsItsChanges(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "keyspace", "create", "gifts", "--alphabet", "hex", "--length", "12", "--redeemable")
	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.signIn(admin, "admin")
	p.click("#issue-codes")
	p.fill("dialog [name=expires_at]", "2998-01-31T12:00")
	p.confirm()
	p.shows("#issued .expiry", "31 Jan 2998")

	p.click("#code-list .col-menu button")
	p.choose("#menu", "Extend")
	p.fill("dialog [name=expires_at]", "2999-01-31T12:00")
	p.confirm()
	p.shows("#issued .expiry", "31 Jan 2999")

	p.click("#code-list .col-menu button")
	p.choose("#menu", "Revoke")
	p.confirm()
	p.lists("#issued li", "")

	// A token for another key space learns why it has no vouchers.
	limited := regexp.MustCompile(`kgs_\S+`).FindString(command(t, node, admin, "token", "create", "--role", "keys", "--keyspace", "default"))
	p.signOut()
	p.signIn(limited, "keys")
	p.shows("#no-vouchers", "This token is limited to default")
}
