package browser

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const walkSteps = 14 // of one seed

// A user clicks through the links at random, while another client changes them and a proxy loses answers. After each
// step, three things must hold:
//
//   - An action has changed exactly the objects, and the number, that the page announced.
//   - The page has reported that number.
//   - After its next refresh, the page equals the same page after a reload.
//
// Odd seeds walk as an admin, and even ones with the role write. KGS_TEST_WALK_SEEDS=1-200 runs more seeds, and
// KGS_TEST_WALK_SEEDS=17 repeats one.
func TestRandomWalk(t *testing.T) {
	t.Parallel()
	from, to, _ := strings.Cut(cmp.Or(os.Getenv("KGS_TEST_WALK_SEEDS"), "1-4"), "-")
	first, last := check.Must(strconv.Atoi(from)), check.Must(strconv.Atoi(cmp.Or(to, from)))

	// The seeds share the node and both tabs, because starting them costs more than a walk.
	world := startWorld(t)
	browser, stop, err := launch(findBrowser(t), "UTC", chromedp.Flag("v8-cache-options", "code")) // it loads the same scripts often
	t.Cleanup(stop)
	check.NoError(t, err)
	user := openTab(t, browser, 1280, world.url+"/ui/")
	twin := openTab(t, browser, 1280, world.url+"/ui/")
	user.beforeEachLoad(`addEventListener("beforeunload", (event) => event.stopImmediatePropagation())`)

	// Nobody looks at the tabs, and drawing them would take much of the time.
	user.beforeEachLoad(withStyle("body { opacity: 0 } *, ::after { animation: none !important; caret-color: transparent }"))
	twin.beforeEachLoad(withStyle("body { visibility: hidden } table, #visit-panel { display: none !important }"))

	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(walkT *testing.T) {
			user.t, twin.t, world.t = walkT, walkT, walkT
			defer func() { user.t, twin.t, world.t = t, t, t }()

			w := &walk{page: user, twin: twin, world: world, rand: rand.New(rand.NewPCG(uint64(seed), 0)), seed: seed}
			w.begin()
			shown := w.look()
			for range walkSteps {
				shown = w.step(shown)
			}
		})
	}

	// The other client deletes links and takes them away, and the proxy loses answers.
	user.quiet("status of 4", "status of 502", "status of 503", "net::ERR_EMPTY_RESPONSE")
}

// walk is the run of one seed.
type walk struct {
	*page       // the user's tab
	twin  *page // loads the user's address anew
	world *world
	rand  *rand.Rand
	seed  int

	last    reloaded
	names   int  // how many names fresh has returned
	isStale bool // the page cannot know of some change yet
}

func (w *walk) isAdmin() bool { return w.seed%2 == 1 }

func (w *walk) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func pick[T any](w *walk, among ...T) T { return among[w.rand.IntN(len(among))] }

// fresh returns a name that no link, tag or token has had.
func (w *walk) fresh() string {
	w.names++
	return fmt.Sprintf("s%dn%d", w.seed, w.names)
}

func (w *walk) begin() {
	w.world.reset()
	token := w.world.writer
	if w.isAdmin() {
		token = w.world.admin
	}

	hash := pick(w, "#links", "#links?order=key", "#links?state=paused", "#links?state=active", "#links?tag=red")
	for _, p := range []*page{w.page, w.twin} {
		p.run(fmt.Sprintf(`sessionStorage.setItem("kgs-token", %q)`, token))
	}
	w.reloadAt(hash)
	w.click("#show-filters")
	if w.seed%4 == 3 { // few walks would get there by chance
		opening("tokens")(w, sight{})
	}

	// The announcement that counts is the one on the screen at the moment of the submit.
	w.run(`addEventListener("submit", ({ target }) => {
		const text = (selector) => target.querySelector(selector)?.innerText ?? "";
		window.submitted ??= target;
		window.announced ??= { Title: text("h2"), Names: text(".hint"), Text: target.innerText };
	}, true)`)
	w.recordToasts()
}

func withStyle(css string) string {
	return fmt.Sprintf("const sheet = new CSSStyleSheet(); sheet.replaceSync(%q); document.adoptedStyleSheets.push(sheet)", css)
}

func (p *page) beforeEachLoad(js string) {
	p.t.Helper()
	_, err := chromedp.Call(p.ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: "{" + js + "}"})
	check.NoError(p.t, err)
}

// reloadAt loads the page anew at another address.
func (p *page) reloadAt(hash string) {
	p.t.Helper()
	p.run(fmt.Sprintf(`history.replaceState(null, "", %q)`, hash))
	p.do(chromedp.Reload())
	p.await(`$("#account") && ` + isIdle)
}

const isIdle = `!$("#progress") && !$("section:has([aria-busy=true])") && !$("#links-notice") && !$(".primary[aria-disabled]")`

// await is until for a page that is not loading. It checks only after a change of the page, which is cheaper than polling.
func (p *page) await(js string) {
	p.t.Helper()
	evaluate[bool](p, `new Promise((resolve) => {
		const observer = new MutationObserver(() => setTimeout(test)); // by then, the page has sent its next request
		function test() {
			if (!(`+js+`)) return;
			observer.disconnect();
			resolve(true);
		}
		observer.observe(document, { subtree: true, childList: true, attributes: true });
		test();
	})`)
}

// step lets the user do one thing, perhaps on a page that is out of date, and compares the page with its twin.
func (w *walk) step(before sight) sight {
	w.perhapsInterfere(before.ids())

	move := w.chooseMove(before)
	loss := pick(w, noLoss, noLoss, badGateway, cutConnection)
	w.t.Logf("at %s: %s, with %s", before.Hash, move.name, loss)
	w.world.nextLoss.Store(loss)
	move.run(w, before)

	if w.isStale {
		w.run(`document.dispatchEvent(new Event("visibilitychange"))`) // which makes the page read its data again
		w.isStale = false
	}
	w.await(isIdle)
	return w.wantLikeAfterReload()
}

// perhapsInterfere lets the other client change a link, preferably one of these.
func (w *walk) perhapsInterfere(ids []string) {
	if w.oneIn(3) {
		w.t.Logf("  the other client: %s", w.world.interfere(w, ids))
		w.isStale = true
	}
}

// sight is what a page shows.
type sight struct {
	Hash, View string
	Facts      []string // the texts outside the rows
	Rows       []row
	Selected   string
	Buttons    []string // the ids of those that can be pressed
	HasUndo    bool
}

type row struct {
	ID, Text          string
	MayTick, IsTicked bool
}

func (s sight) ids() (ids []string) {
	for _, r := range s.Rows {
		ids = append(ids, r.ID)
	}
	return ids
}

func (s sight) offers(button string) bool { return slices.Contains(s.Buttons, button) }

// look leaves out what exists only on the page, except for the selection, and ages such as "just now".
func (p *page) look() sight {
	p.t.Helper()
	return evaluate[sight](p, `const text = (el) => [...el.querySelectorAll("time")].reduce((all, time) => all.replace(time.textContent, time.dateTime), el.textContent);
		({
			Hash: location.hash,
			View: $("main > section").id,
			Facts: $$("#link-count, #chips, #no-links, #links-fault, #link-title, #link-short, #link-actions, #link-fault, #link-facts, #tag-count").map(text),
			Rows: [...$("main > section").querySelectorAll(":is(#link-list, #tag-list, #token-list) > *")]
				.map((el) => ({ ID: el.dataset.key, Text: text(el), MayTick: !!el.querySelector("input:enabled"), IsTicked: !!el.querySelector(":checked") })),
			Selected: $("#selected")?.textContent ?? "",
			Buttons: $$("main button[id]:enabled").map((el) => el.id),
			HasUndo: $$("#deleted button").some((el) => el.textContent === "Undo"),
		})`)
}

// reloaded is what the twin showed at an address and a log index.
type reloaded struct {
	sight
	index   uint64
	allRows bool // it has the rows of all pages of the list
}

// reload returns what a reload of the user's page would show. Reloads cost most of the walk's time, so it skips those
// that cannot show anything new.
func (w *walk) reload(hash string, allRows bool) sight {
	index := w.world.index()
	if w.last.Hash == hash && w.last.index == index && w.last.allRows == allRows {
		return w.last.sight
	}

	w.twin.reloadAt(hash)
	shown := w.twin.look()
	for at := shown; allRows && at.offers("next"); shown.Rows = append(shown.Rows, at.Rows...) {
		w.twin.run(`$("#next").click()`)
		w.twin.await(isIdle)
		at = w.twin.look()
	}

	w.last = reloaded{shown, index, allRows}
	return shown
}

// wantLikeAfterReload returns what the page shows. A reload shows the first page of a list, so the rows of a later
// page only have to be somewhere in the twin's list.
func (w *walk) wantLikeAfterReload() sight {
	w.t.Helper()
	got := w.look()
	isLaterPage := got.offers("previous")
	want := w.reload(got.Hash, isLaterPage)
	if isLaterPage {
		want.Rows = slices.DeleteFunc(slices.Clone(want.Rows), func(r row) bool { return !slices.Contains(got.ids(), r.ID) })
	}

	rows := slices.Clone(got.Rows)
	for i := range rows {
		rows[i].IsTicked = false
	}
	if diff := check.Diff(got.Facts, want.Facts) + check.Diff(rows, want.Rows); diff != "" {
		w.t.Fatalf("the page differs from the same page after a reload:\n%s", diff)
	}
	return got
}

// announcement is what a dialog said when the user confirmed it.
type announcement struct{ Title, Names, Text string }

var (
	plannedCount = regexp.MustCompile(`(\d+) links? will`)
	anyCount     = regexp.MustCompile(`(\d+) links?`)
	moreNames    = regexp.MustCompile(` and \d+ more$`)
)

func (a announcement) count() int {
	found := plannedCount.FindStringSubmatch(a.Text)
	if found == nil {
		found = anyCount.FindStringSubmatch(a.Text)
	}
	if found == nil {
		return -1
	}
	return check.Must(strconv.Atoi(found[1]))
}

func (a announcement) named() []string {
	return strings.Fields(strings.ReplaceAll(moreNames.ReplaceAllString(a.Names, ""), ",", ""))
}

// outcome is what a confirmed dialog has done.
type outcome struct {
	announcement
	before  links
	changed []string
	report  string // what the page said afterwards
}

// report returns the toasts since the last submit, or else the result in the dialog.
func (w *walk) report() string {
	return evaluate[string](w.page, `said || ($("dialog .report")?.innerText ?? "")`)
}

// confirmDialog presses the dialog's button until the dialog has acted, and closes it. A press after which the dialog
// still offers its button must change nothing.
func (w *walk) confirmDialog(concerned []string) (result outcome, hasActed bool) {
	w.t.Helper()
	defer w.closeAll()
	w.await(`$("dialog") && !$("dialog .primary:disabled") && ` + isIdle)
	w.perhapsInterfere(concerned)

	for range 3 {
		if evaluate[bool](w.page, `!$("dialog .primary")`) {
			break
		}

		before := w.world.links()
		w.submit(`$("dialog .primary")`)
		result = outcome{evaluate[announcement](w.page, "announced"), before, w.world.changedSince(before), w.report()}

		// A dialog can also end without acting, if nothing is left to do.
		isRefused := evaluate[bool](w.page, `submitted.checkVisibility() && (!!$("dialog .primary") || $("dialog .report").innerText.startsWith("No link will"))`)
		if !isRefused {
			return result, true
		}
		if len(result.changed) > 0 {
			w.t.Fatalf("%v changed, although the dialog says:\n%s", result.changed, w.text("dialog"))
		}
	}
	return result, false
}

// forgetToasts also removes the visible one, because the page does not repeat a text that it shows.
func (w *walk) forgetToasts() {
	w.run(`document.getElementById("toast").textContent = said = ""`)
}

// submit clicks the button of a form, and waits for the answer.
func (w *walk) submit(button string) {
	w.t.Helper()
	w.run("window.announced = window.submitted = null")
	w.forgetToasts()
	check.Until(w.t, check.Patience, func() (bool, string) { // a new count can move the button during a click
		w.clickOnceOrTwice(button)
		return evaluate[bool](w.page, "!!announced"), "the form takes no submit"
	})
	w.await(`$("dialog [value=cancel]") && !$("dialog .primary[aria-disabled]") && !$("#progress") || ` + isIdle)
}

// clickOnceOrTwice may make a double click. Its second click comes at once, or after the node's answer.
func (w *walk) clickOnceOrTwice(element string) {
	w.t.Helper()
	kind := w.rand.IntN(3)
	w.clickOn(element)
	if kind == 0 {
		return
	}

	if kind == 1 {
		w.await(`!$("#progress")`)
	}
	w.t.Log("  as a double click")
	point := evaluate[[]float64](w.page, "aimed.el = document.documentElement; aimed.point")
	w.do(chromedp.MouseClickXY(point[0], point[1], chromedp.ClickCount(2)))
}

// closeAll closes the dialog, and whatever a second click has opened.
func (w *walk) closeAll() {
	w.run(`$("dialog")?.close(); $("#menu")?.hidePopover()`)
	w.await(`!document.querySelector("dialog")`)
}

// wantAsAnnounced checks the outcome of a dialog for many links.
func (w *walk) wantAsAnnounced(o outcome) {
	w.t.Helper()
	isUnchanged := func(id string) bool { return !slices.Contains(o.changed, id) }
	if len(o.changed) != o.count() || slices.ContainsFunc(o.named(), isUnchanged) {
		w.t.Fatalf("%d links changed: %v. The dialog said:\n%s", len(o.changed), o.changed, o.Text)
	}
	if (announcement{Text: o.report}).count() != len(o.changed) {
		w.t.Fatalf("%d links changed, but the page reports: %s", len(o.changed), o.report)
	}
}
