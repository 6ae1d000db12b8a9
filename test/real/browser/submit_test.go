package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// stopTime keeps the page within the moment after an answer, however slow the machine is.
func (p *page) stopTime() {
	p.t.Helper()
	p.run(`const now = performance.now(); performance.now = () => now`)
}

// The node answers between the two clicks, so the second one finds an emptied form.
func TestADoubleClickCreatesOneToken(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	command(t, node, admin, "keyspace", "create", "orders", "--alphabet", "hex", "--length", "12")
	p := open(t, 1280, node.URL+"/ui/#tokens")
	p.signIn(admin, "admin")
	p.fill("#new-token [name=role]", "keys")
	p.click("#new-token [value=orders]")
	p.fill("#new-token [name=ttl]", "1h")

	p.stopTime()
	p.click("#new-token .primary")
	p.shows("#made-token", "Role keys · valid until")
	p.shows("#made-token", "can take keys of orders")

	// With the secret copied, nothing but the guard against a second submit stands in the way.
	p.run(`navigator.clipboard.writeText = async () => {}; $("#made-token button").click()`)
	p.lists("#made-token .warn", "")
	x, y := p.aim(`$("#new-token .primary")`)
	p.do(chromedp.MouseClickXY(x, y))
	p.run(`$("#new-token").requestSubmit()`)
	p.until(`!$("#progress")`)
	check.Equal(t, strings.Count(command(t, node, admin, "token", "list", "--json"), `"role"`), 2)

	// A change of the form ends the wait.
	p.enter("#new-token [name=name]", "next")
	p.shows("#made-token", "The token next")
}

func TestADoubleClickStaysWithItsButton(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#keys")
	p.stopTime()

	// The second click of the button that has opened a dialog does not confirm it.
	p.click("#take-keys")
	x, y := p.aim(`$("dialog .primary")`)
	p.do(chromedp.MouseClickXY(x, y, chromedp.ClickCount(2)))
	p.until(`$("dialog") && !$("#progress") && !$("#taken li")`)

	// The second click of the dialog's button does not reach what the dialog has covered.
	p.confirm()
	p.run(`removeEventListener("pointerdown", dropMisses, true);
		window.clicks = 0;
		document.addEventListener("click", () => clicks++)`)
	p.do(chromedp.MouseClickXY(x, y))
	check.Equal(t, evaluate[int](p, "clicks"), 0)
	p.click("#keys-title")
	check.Equal(t, evaluate[int](p, "clicks"), 1)
}

// The guard must not swallow the next link of a user who has pasted it before the answer arrived.
func TestAnEntryDuringARequestCanBeSubmittedAtOnce(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#links")
	p.until(`$("#create")`)
	p.stopTime()
	p.intercept(`if (options.method === "POST" && !window.answer) await new Promise((done) => { window.answer = done; })`)

	p.enter("#create [name=url]", "first.example/")
	p.until(`window.answer`)
	p.fill("#create [name=url]", "second.example/")
	p.run(`answer()`)
	p.shows("#link-list", "first.example")

	p.press(kb.Enter)
	p.shows("#link-list", "second.example")
}
