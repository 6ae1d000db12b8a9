package browser

import (
	"context"
	"path/filepath"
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
	p.shows("#code-space-facts", "Create one")
	p.lists("#vouchers h2", "Key space")
	p.shows("#new-codes .about-restricted", "has no effect")
	p.accessible("no-vouchers")
	p.enter("#new-codes [name=name]", "gifts")
	p.shows("#code-space-facts", "with a check character, redeemable, restricted (no effect without tokens)")
	p.lists("#vouchers h2", "Key space|Issue codes|Check a code|Counts")
	p.focused("#issue [name=count]")

	const label = "<b>=spring"
	p.fill("#issue [name=label]", label)
	p.fill("#issue [name=uses]", "2")
	p.fill("#issue [name=expires_at]", "2001-01-31T12:00")
	p.click("#issue button")
	p.shows("#issue .fault", "Expires: choose a time in the future")
	p.fill("#issue [name=expires_at]", "2999-01-31T12:00")
	p.click("#issue button")
	codes := strings.Fields(p.text("#issued pre"))
	p.shows("#issued .expiry", "Valid until 31 Jan 2999, 12:00")
	p.shows("[data-key=labels] tbody", label+" 5 0 0 0")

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
	p.shows("[data-key=labels] tbody", "5 1 2 0")
	p.click(`[aria-label="Undo 2"]`)
	p.confirm()
	p.shows("#code-state", "1 of 2")
	p.shows("[data-key=labels] tbody", "5 0 1 0")
	p.run(`$("#checking").scrollIntoView()`)
	p.accessible("codes")
	p.choose("#code-state", "Revoke")
	p.confirm()
	p.shows("#code-state .badge", "Revoked")
	if file := p.download(func() { p.choose("[data-key=labels]", "CSV") }); strings.Count(file, codes[0]) != 2 {
		t.Errorf("the file has:\n%s", file)
	}

	// The takes of a label come after more than a page of others.
	p.run(`Promise.all(Array.from({ length: 20 }, () => fetch("../v1/keys", { method: "POST", body: new Blob(['{"keyspace":"gifts"}']) }))).then(() => { window.issued = true; })`)
	p.until(`window.issued`)
	late := strings.TrimSpace(command(t, node, "", "keys", "take", "--keyspace", "gifts", "--label", "late"))
	p.shows("[data-key=labels] tbody", "late 1")
	p.click(`[aria-label="Next batches"]`)
	p.until(`$$("[data-key=takes] tbody tr").length === 2`)
	p.click(`[aria-label="Batches of ` + label + `"]`)
	p.until(`$$("[data-key=takes] tbody tr").length === 1`)
	p.choose("[data-key=takes]", "Revoke")
	p.shows("dialog", "Revoke the 5 codes")
	p.confirm()
	p.shows("[data-key=takes] tbody", "1 5 Revoked")
	p.until(`!$("#issued li")`)
	p.quiet("status of 400")

	// Another cluster cannot know the redemptions since the backup.
	backup := filepath.Join(t.TempDir(), "backup")
	command(t, node, "", "snapshot", "save", backup)
	other, admin := guarded(t)
	command(t, other, admin, "snapshot", "restore", backup, "--floor", "auto")
	p = open(t, 360, other.URL+"/ui/#vouchers")
	p.signIn(admin, "admin")
	p.lists("#health-text", "Codes blocked")
	p.shows("#code-space-facts", "redeemable, restricted.")
	p.enter("#check-code [name=code]", late)
	p.shows("#code-state .badge", "Valid")
	p.shows("[data-key=takes]", "Next")
	p.run(`scrollTo(0, 0)`)
	p.accessible("lost-redemptions")
	p.choose("#lost", "Accept lost redemptions")
	p.confirm()
	p.lists("#health-text", "Healthy")

	p.part("tokens")
	p.fill("#new-token [name=keyspace]", "gifts")
	p.fill("#new-token [name=role]", "keys")
	p.click("#new-token [name=checkout]")
	p.enter("#new-token [name=name]", "shop")
	p.shows("#token-list", "only the key space gifts · only verifies")
	p.quiet("status of 401")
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
	command(t, node, "", "keyspace", "create", "pins", "--alphabet", "digits", "--length", "6", "--prefix", "P-", "--redeemable")
	p := open(t, 360, node.URL+"/ui/#vouchers")
	p.shows("#code-space-facts", "Not restricted")
	p.enter("#issue [name=count]", "2000")
	p.shows("#issued .notice", "guess")
	p.fits()

	p.run(`navigator.clipboard.writeText = () => Promise.reject(); document.execCommand = () => false`)
	p.choose("#issued", "Copy codes")
	p.shows("#toast", "Not copied")
	p.refuseReload()

	p.enter("#issue [name=count]", "3")
	p.shows("#issued li", "3 codes")
	p.lists("#issued .expiry", "")
	p.run(`navigator.clipboard.writeText = async () => {}; $("#issued li").scrollIntoView()`)
	p.choose("#issued", "Copy codes")
	p.part("keys")
	p.refuseReload() // for the first take

	p.part("vouchers")
	p.download(func() { p.choose("#issued li:last-child", "Download") })
	p.run(`setTimeout(() => location.reload())`)
	p.until(`$("#issue") && !$("#issued li")`)
	p.quiet()
}

func TestUnsavedCodesAndSigningOut(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "keyspace", "create", "gifts", "--alphabet", "hex", "--length", "12", "--redeemable")
	p := open(t, 1280, node.URL+"/ui/#vouchers")
	p.click("[name=remember]")
	p.signIn(admin, "admin")
	p.enter("#issue [name=count]", "3")
	p.shows("#issued li", "3 codes")
	forget := func() {
		p.click("#account")
		p.choose("#menu", "Forget the token")
		p.shows("dialog", "Discard the codes")
	}
	forget()
	p.choose("dialog", "Cancel")

	// Signing out in another tab hides the codes until their owner is back.
	other := openTab(t, p.ctx, 1280, node.URL+"/ui/")
	other.shows("#role", "admin")
	other.signOut()
	p.until(`$("#sign-in") && !$("#issued li")`)
	p.signIn(admin, "admin")
	p.shows("#issued li", "3 codes")

	forget()
	p.click("dialog .primary")
	p.until(`$("#sign-in") && !document.querySelector("#issued li")`)
}
