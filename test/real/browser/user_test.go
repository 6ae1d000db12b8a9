package browser

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// run runs statements in the page.
func (p *page) run(js string) {
	p.t.Helper()
	evaluate[int](p, js+"\n;0")
}

// text returns the text of the first visible element that matches a selector.
func (p *page) text(selector string) string {
	p.t.Helper()
	p.until(fmt.Sprintf("$(%q)", selector))
	return evaluate[string](p, fmt.Sprintf("$(%q).innerText.trim()", selector))
}

// shows waits until a visible element contains a text. Line breaks count as spaces.
func (p *page) shows(selector, text string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`$(%q).innerText.replace(/\s+/g, " ").includes(%q)`, selector, text))
}

// lists waits until the visible elements have exactly these texts, separated by |.
func (p *page) lists(selector, texts string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`$$(%q).map((el) => el.textContent).join("|") === %q`, selector, texts))
}

func (p *page) focused(selector string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`document.activeElement.matches(%q)`, selector))
}

// click clicks each element with the mouse.
func (p *page) click(selectors ...string) {
	p.t.Helper()
	for _, selector := range selectors {
		p.clickOn(fmt.Sprintf("$(%q)", selector))
	}
}

// choose clicks the first button with a text within an element.
func (p *page) choose(within, text string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf("$$(%q).find((el) => el.textContent === %q)", within+" button", text))
}

// clickOn clicks an element. It tries again if the page has moved the element before the mouse came down.
func (p *page) clickOn(element string, options ...chromedp.MouseOption) {
	p.t.Helper()
	for range 10 {
		x, y := p.aim(element)
		p.run(`dispatchEvent(new Event("input"))`) // or the page may take so quick a click for half of a double click
		p.do(chromedp.MouseClickXY(x, y, options...))
		if !p.missed() {
			return
		}
		p.t.Logf("%s has moved", element)
	}
	p.t.Fatalf("%s keeps moving", element)
}

// aim returns the middle of an element, once nothing covers it and no response is due that could move it. Updates in
// the background still can, so the page does not get the next click if that begins elsewhere.
func (p *page) aim(element string) (x, y float64) {
	p.t.Helper()
	p.until(`((el) => {
		el.scrollIntoView({ block: "nearest" });
		const { x, y, width, height } = el.getBoundingClientRect();
		window.aimed = { el, point: [x + width / 2, y + height / 2] };
		const sorting = $("#links-notice")?.textContent.includes("%"); // the page polls until the index is built
		return !$("#progress") && !sorting && el.contains(document.elementFromPoint(...aimed.point));
	})(` + element + `)`)
	point := evaluate[[]float64](p, `window.dropMisses ??= (event) => {
			if (event.type === "pointerdown") aimed.missed = !aimed.el.contains(event.target);
			if (!aimed.missed) return;
			event.preventDefault();
			event.stopImmediatePropagation();
		};
		for (const name of ["pointerdown", "mousedown", "click"]) addEventListener(name, dropMisses, true);
		aimed.point`)
	return point[0], point[1]
}

// missed reports whether the last click was dropped. An error means that it has loaded another page.
func (p *page) missed() bool {
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	missed, _ := chromedp.Run(ctx, chromedp.Evaluate[bool]("!!window.aimed?.missed"))
	return missed
}

// act chooses an item from the menu of a row.
func (p *page) act(key, item string) {
	p.t.Helper()
	p.click(fmt.Sprintf(`[aria-label="Actions for %s"]`, key))
	p.choose("#menu", item)
}

// confirm submits the dialog and waits until it is gone.
func (p *page) confirm() {
	p.t.Helper()
	p.click("dialog .primary")
	p.until(`!document.querySelector("dialog")`)
}

// press types like a keyboard. chromedp.KeyEvent would insert a character even if the page cancels its keydown.
func (p *page) press(keys string) {
	p.t.Helper()
	for _, key := range keys {
		events := kb.Encode(key) // down, the character if there is one, up
		down, up := events[0], events[len(events)-1]
		down.Text = events[1].Text
		p.key(down)
		p.key(up)
	}
}

func (p *page) key(event *input.DispatchKeyEventParams) {
	p.t.Helper()
	p.do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, input.DispatchKeyEvent, *event)
		return err
	}))
}

// repeat sends an event n times at once, so that the browser does not draw a frame after each.
func (p *page) repeat(event *input.DispatchKeyEventParams, n int) {
	p.t.Helper()
	p.do(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		errs := make([]error, n)
		var sending sync.WaitGroup
		for i := range errs {
			sending.Go(func() { _, errs[i] = chromedp.Call(ctx, input.DispatchKeyEvent, *event) })
		}
		sending.Wait()
		return errors.Join(errs...)
	}))
}

// fill focuses a control and replaces its value.
func (p *page) fill(selector, value string) {
	p.t.Helper()
	p.until(fmt.Sprintf("$(%q)", selector))
	p.run(fmt.Sprintf(`const el = $(%q);
		el.focus();
		el.value = %q;
		for (const name of ["input", "change"]) el.dispatchEvent(new Event(name, { bubbles: true }))`, selector, value))
}

// enter is fill, followed by the Enter key.
func (p *page) enter(selector, value string) {
	p.t.Helper()
	p.fill(selector, value)
	p.press(kb.Enter)
}

// part opens a view with the keyboard.
func (p *page) part(name string) {
	p.t.Helper()
	p.until(`$("main > section")`)

	tab := fmt.Sprintf(`$('nav a[href="#%s"]')`, name)
	if evaluate[bool](p, "!"+tab) {
		p.run(`$("#administration").focus()`)
		p.press(kb.Enter)
		p.focused("#cluster *")
	}

	p.run(tab + ".focus()")
	p.press(kb.Enter)
	p.focused("#" + name + " *")
}

// offers waits until the page has these tabs, including those that Cluster opens.
func (p *page) offers(tabs string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`[...document.querySelectorAll(":is(.top nav, .subtabs) a:not([hidden], #administration)")]
		.map((a) => a.textContent).join("|") === %q`, tabs))
}

func (p *page) signIn(token, role string) {
	p.t.Helper()
	p.enter("#secret", token)
	p.shows("#role", role)
}

func (p *page) signOut() {
	p.t.Helper()
	p.click("#account")
	p.choose("#menu", "Forget the token")
	p.until(`$("#sign-in")`)
}

// reread makes the page read its data again, as it does when its tab becomes visible.
func (p *page) reread() {
	p.t.Helper()
	p.run(`document.dispatchEvent(new Event("visibilitychange"))`)
	p.until(`!$("#progress")`)
}

// recordToasts collects the texts of all toasts in the variable said. A toast itself may not outlast a stall.
func (p *page) recordToasts() {
	p.t.Helper()
	p.run(`window.said = "";
		const toast = document.getElementById("toast");
		new MutationObserver(() => { said += toast.textContent; }).observe(toast, { childList: true })`)
}

// intercept passes the page's requests to statements that see url, options, node (the real fetch) and
// refuse(status, problem). If they return nothing, the node answers.
func (p *page) intercept(js string) {
	p.t.Helper()
	p.run(`window.node ??= fetch;
		const refuse = (status, problem) => Response.json(problem, { status });
		const handle = async (url, options) => {` + js + `};
		window.fetch = async (url, options) => await handle(String(url), options) ?? node(url, options)`)
}

// download returns the content of the file that the page saves during an action.
func (p *page) download(action func()) string {
	p.t.Helper()
	p.run(`window.saved = null;
		URL.createObjectURL = (blob) => { window.blob = blob; };
		HTMLAnchorElement.prototype.click = function () { window.savedAs = this.download; window.saved = this.download && blob; }`)
	action()
	p.until("saved")

	// Blob.text would drop a byte order mark.
	return evaluate[string](p, `saved.arrayBuffer().then((bytes) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes))`)
}
