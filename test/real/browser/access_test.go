package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
)

// axe returns the source of axe-core, which npm fetches once for all tests.
var axe = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "kgs-axe-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS("test/real/browser/testdata/axe")); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	npm := exec.CommandContext(ctx, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--fetch-retries=0")
	npm.Dir, npm.WaitDelay = dir, time.Minute
	if out, err := npm.CombinedOutput(); err != nil {
		return "", fmt.Errorf("npm cannot fetch axe-core: %w\n%s", err, out)
	}
	source, err := os.ReadFile(filepath.Join(dir, "node_modules/axe-core/axe.min.js"))
	return string(source), err
})

// TestAxe is skipped if the other tests run without axe.
func TestAxe(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	if _, err := axe(); err != nil {
		t.Skip(err)
	}
}

// violations lists what axe finds. It leaves the contrast to legible, which is faster and includes placeholders.
const violations = `window.axe?.run({ preload: false, selectors: false, resultTypes: ["violations"], rules: { "color-contrast": { enabled: false } } })
	.then((result) => result.violations.map((v) => v.id + ": " + v.nodes[0].html).join("\n")) ?? ""`

// legible lists texts whose contrast with their background is lower than WCAG AA requires:
// 4.5, or 3 for large text.
const legible = `(() => {
	const dot = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true }); // it knows all ways to write a colour
	const paint = (colour) => {
		dot.clearRect(0, 0, 1, 1);
		dot.fillStyle = colour;
		dot.fillRect(0, 0, 1, 1);
		const [r, g, b, a] = dot.getImageData(0, 0, 1, 1).data;
		return [r, g, b, a / 255];
	};
	const known = {};
	const parse = (colour) => known[colour] ??= paint(colour);
	const over = (front, back, a = front[3]) => [0, 1, 2].map((i) => front[i] * a + back[i] * (1 - a));
	const light = (c) => c.map((v) => v / 255).map((v) => (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)).reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0);
	const behind = (el) => {
		const own = parse(getComputedStyle(el).backgroundColor);
		return own[3] === 1 ? own.slice(0, 3) : over(own, el.parentElement ? behind(el.parentElement) : [255, 255, 255]);
	};
	const opacity = (el) => (el ? Number(getComputedStyle(el).opacity) * opacity(el.parentElement) : 1);
	const faults = [];
	const check = (el, style, text) => {
		const back = behind(el);
		const colour = parse(style.color);
		const [a, b] = [light(over(colour, back, colour[3] * opacity(el))), light(back)];
		const ratio = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
		const size = parseFloat(style.fontSize);
		if (ratio < (size >= 24 || (size >= 18.66 && style.fontWeight >= 700) ? 3 : 4.5)) faults.push(ratio.toFixed(2) + ": " + text.trim().slice(0, 40));
	};
	const root = document.querySelector("dialog[open]") ?? document.body;
	const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
	for (let node; (node = walker.nextNode());) {
		const el = node.parentElement;
		if (node.data.trim() && !el.closest("script, option, .unseen, [aria-disabled], :disabled") && el.checkVisibility({ visibilityProperty: true })) check(el, getComputedStyle(el), node.data);
	}
	for (const el of root.querySelectorAll("input, select, textarea")) {
		if (!el.checkVisibility()) continue;
		check(el, getComputedStyle(el), el.name);
		if (el.placeholder) check(el, getComputedStyle(el, "::placeholder"), el.placeholder);
	}
	return faults.join("\n");
})()`

// accessible checks the contrast in both themes, the width, the keyboard, and the rules of axe if it is available.
func (p *page) accessible(where string) {
	p.t.Helper()
	p.until(`!$("#progress")`)
	p.fits()
	for _, theme := range []string{"dark", "light"} {
		if faults := evaluate[string](p, fmt.Sprintf(`document.documentElement.dataset.theme = %q; %s`, theme, legible)); faults != "" {
			p.t.Errorf("%s, %s: too little contrast:\n%s", where, theme, faults)
		}
	}
	if source, err := axe(); err == nil && evaluate[bool](p, "!window.axe") {
		p.run(source)
	}
	if faults := evaluate[string](p, violations); faults != "" {
		p.t.Errorf("%s: axe reports:\n%s", where, faults)
	}
	p.shoot(where)
	if !evaluate[bool](p, `!!$(":popover-open")`) { // Tab closes it
		p.reachable(where)
	}
}

// reachable checks that the keyboard reaches all controls in order, and shows the focus.
func (p *page) reachable(where string) {
	p.t.Helper()
	const stops = `[...(document.querySelector("dialog[open]") ?? document).querySelectorAll("a[href], button, input, select, summary, [tabindex='0']")].filter((el) => el.checkVisibility() && !el.disabled)`
	count := evaluate[int](p, `window.stops = `+stops+`, window.seen = [], window.ringless = "", document.activeElement.blur(), getSelection().removeAllRanges();
		window.note = () => { // it returns true after a whole round
			const el = document.activeElement, style = getComputedStyle(el.matches(".tag-input input") ? el.parentElement : el);
			if (el === document.body) return false; // past the last one
			if (seen[0] === el && seen.length > 1) return true;
			if (seen.at(-1) !== el) seen.push(el);
			if (stops.includes(el) && !(style.outlineStyle !== "none" && parseFloat(style.outlineWidth) >= 2)) window.ringless = el.outerHTML.slice(0, 80);
			return false;
		};
		// ahead counts the new stops between the focus and the end of the page. Past the end the browser moves the focus
		// itself, so that step must not overlap with others.
		window.ahead = () => {
			const at = stops.indexOf(document.activeElement);
			return at < 0 ? 0 : stops.slice(at + 1).filter((el) => !seen.includes(el)).length;
		};
		addEventListener("keydown", note, true);
		stops.length`)
	tab := kb.Encode('\t')[0]
	for presses, left := 1, 12*count; presses > 0 && left > 0; { // a date field takes several tab stops
		p.repeat(tab, presses)
		left -= presses
		presses = evaluate[int](p, "note() ? 0 : Math.max(1, ahead())")
	}
	p.run(`removeEventListener("keydown", note, true)`)
	if fault := evaluate[string](p, `(() => {
		const missed = stops.filter((el) => !seen.includes(el));
		if (missed.length) return "not reached: " + missed.map((el) => el.outerHTML.slice(0, 80)).join("\n");
		if (window.ringless) return "no ring: " + window.ringless;
		const start = seen.indexOf(stops[0]), order = [...seen.slice(start), ...seen.slice(0, start)].filter((el) => stops.includes(el));
		return order.some((el, i) => el !== stops[i]) ? "out of order: " + order.map((el) => el.outerHTML.slice(0, 40)).join("\n") : "";
	})()`); fault != "" {
		p.t.Errorf("%s: with the keyboard: %s", where, fault)
	}
}

// TestAccess checks the views, menus and dialogs at both widths, with the longest texts that a link can have.
func TestAccess(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	key := strings.Repeat("W", 64)
	command(t, node, admin, "links", "create", "https://example.org/"+strings.Repeat("long", 500), "--alias", key,
		"--title", strings.Repeat("A long title. ", 36), "--tag", key, "--max-visits", "7", "--ttl", "24h")
	visit(t, node.URL+"/"+key, "https://news.example/")
	for _, width := range widths {
		t.Run(fmt.Sprint(width), func(t *testing.T) {
			p := open(t, width, node.URL+"/ui/#links")
			p.enter("#secret", "kgs_wrong")
			p.shows("#sign-in .fault", "unknown")
			p.accessible("sign-in")
			p.signIn(admin, "admin")
			accessLinks(p, key)
			p.part("visits")
			p.enter("#visit-scope [name=tag]", key)
			p.shows("#visit-title", key)
			p.accessible("visits-of-tag")
			p.part("tags")
			p.shows("#tag-list", key)
			p.accessible("tags")
			p.part("keys")
			p.click("#take-keys")
			p.confirm()
			p.until(`$("#taken li") && $("#spaces tr")`)
			p.accessible("keys")
			p.part("tokens")
			p.enter("#new-token [name=name]", fmt.Sprint("shop-", width))
			p.shows("#token-list", fmt.Sprint("shop-", width))
			p.accessible("tokens")
			p.part("cluster")
			p.shows("#leads", "n1 leads")
			p.accessible("cluster")
			p.quiet("status of 401", "status of 400", "status of 503")
		})
	}
}

func accessLinks(p *page, key string) {
	p.click("#link-list .tag")
	p.shows("#chips", key)
	p.click("#show-options", "#show-filters", "#select-page")
	p.enter("#create [name=url]", "no url")
	p.shows("#create .fault", "Long URL")
	p.accessible("links")
	p.click("#select-none")

	p.run(`$("#link-list .col-menu button").focus()`)
	p.press(kb.Enter)
	p.accessible("menu")
	p.press(strings.Repeat(kb.ArrowUp, 4) + kb.Enter)
	p.shows("dialog h2", "Edit")
	p.accessible("edit")
	p.press(kb.Escape)
	p.focused("#link-list .col-menu button")

	p.click("#link-list .name")
	p.shows("#tops", "news.example")
	p.accessible("details")
	p.choose("#link-rules", "Add rules")
	p.accessible("rule-editor")
	p.press(kb.Escape)
	p.focused("#link-rules button")
}
