// Package browser tests the page at /ui/ in a real browser with real processes, at the widths of
// a phone and of a desktop.
//
// Each view must fit 360 and 1,280 pixels, work with the keyboard, and pass axe. KGS_TEST_SCREENSHOTS saves screenshots.
package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestMain(m *testing.M) {
	// These tests are a module of their own, so that kgs does not depend on chromedp. The binary is built
	// in the main module.
	if err := os.Chdir("../../.."); err != nil {
		panic(err)
	}
	code := m.Run()
	if shared.stop != nil {
		shared.stop()
	}
	proc.Clean()
	os.Exit(code)
}

// widths are those of a small phone and of a desktop window, in CSS pixels.
var widths = []int64{360, 1280}

// findBrowser returns the path of a browser, or skips the test if there is none.
func findBrowser(t *testing.T) string {
	t.Helper()
	// Debian's headless shell comes first: it has no user interface, and needs less CPU.
	// Chrome is next, because Ubuntu's AppArmor denies a sandbox to the Chromium of GitHub's runners.
	names := []string{"chromium-headless-shell", "google-chrome", "google-chrome-stable", "chromium", "chromium-browser", "chrome", "headless-shell"}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skipf("no browser is installed; looked for %s", strings.Join(names, ", "))
	return ""
}

// page is a tab.
type page struct {
	t     *testing.T
	ctx   context.Context
	width int64

	mu     sync.Mutex
	errors []string // errors on its console
}

// needless are the features that cost every window further processes and threads, mostly for an address bar that nobody sees.
const needless = "Translate,BlinkGenPropertyTrees,SpareRendererForSitePerProcess,BackForwardCache,OptimizationHints,AutofillServerCommunication," +
	"InitialWebUI,PreloadTopChromeWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,WebUIReloadButton," +
	"RenderDocument,ScriptStreaming,BackgroundResourceFetch,PaintHolding"

// launch starts a browser in a time zone. It finds the hosts that end in .example on loopback, and no others.
// chromedp turns the sandbox off only for root, for whom Chromium would not start with it.
func launch(path, zone string, more ...chromedp.ExecAllocatorOption) (browser context.Context, stop func(), err error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-features", needless),
		chromedp.Flag("host-resolver-rules", "MAP *.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("force-prefers-reduced-motion", true), chromedp.Env("TZ="+zone),
		chromedp.Flag("disable-site-isolation-trials", true),
		// A small window is cheap to draw. If its toolbars leave no room for the page, the page gets only one frame per second.
		chromedp.WindowSize(100, 400),
		// A page lives for seconds, so optimizing and caching its code costs more than it saves.
		chromedp.Flag("js-flags", "--no-turbofan --no-maglev --single-threaded"), chromedp.Flag("v8-cache-options", "none"),
		chromedp.WSURLReadTimeout(90*time.Second)) // a busy machine starts the browser slowly
	browser, stop = chromedp.NewExecAllocator(context.Background(), append(options, more...)...)
	browser, _ = chromedp.NewContext(browser)
	return browser, stop, chromedp.Do(browser)
}

// The tests share one browser, because starting it costs more than most of them.
var shared struct {
	once    sync.Once
	browser context.Context
	stop    func()
	err     error
}

// open returns a tab with storage of its own.
func open(t *testing.T, width int64, url string) *page {
	t.Helper()
	path := findBrowser(t)
	shared.once.Do(func() { shared.browser, shared.stop, shared.err = launch(path, "Asia/Kolkata") })
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return openTab(t, shared.browser, width, url, chromedp.WithNewBrowserContext())
}

// openTab returns a tab that shares the storage of parent, unless an option says otherwise.
func openTab(t *testing.T, parent context.Context, width int64, url string, options ...chromedp.ContextOption) *page {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(parent, append(options, chromedp.WithNewWindow(true))...)
	t.Cleanup(closeTab)
	p := &page{t: t, ctx: ctx, width: width}
	// The page has the full size, but the browser draws only the corner that fits in its small window.
	keepWindow := func(metrics *emulation.SetDeviceMetricsOverrideParams, _ *emulation.SetTouchEmulationEnabledParams) {
		metrics.DontSetVisibleSize = new(true)
	}
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(width, 680, keepWindow)); err != nil {
		t.Fatal(err)
	}
	// chromedp subscribes to all requests and style sheets. No test reads them, and failed requests still reach the console.
	if _, err := chromedp.Call(ctx, network.Disable, cdp.Empty{}); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.Call(ctx, css.Disable, cdp.Empty{}); err != nil {
		t.Fatal(err)
	}
	// Only one window can have the focus, and other tests run beside this one.
	if _, err := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}); err != nil {
		t.Fatal(err)
	}
	messages := chromedp.Console(ctx)
	go func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if (m.IsException() || m.Type == "error") && !strings.Contains(m.Text, networkChanged) {
				p.mu.Lock()
				p.errors = append(p.errors, m.Text+" "+m.URL)
				p.mu.Unlock()
			}
		}
	}()
	t.Cleanup(func() {
		if t.Failed() {
			p.shoot("failed")
			p.t.Logf("the page shows:\n%s", evaluate[string](p, "document.body.innerText"))
			p.quiet()
		}
	})
	p.load(url)
	return p
}

// The browser cancels its waiting requests when the machine gains or loses an address, as it does during test/real/chaos.
// The page retries most of its own requests, but not its files.
const networkChanged = "ERR_NETWORK_CHANGED"

// load opens an address, and starts again if a file got no response.
func (p *page) load(url string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, 2*check.Patience)
	defer cancel()
	for {
		err := chromedp.Do(ctx, chromedp.Navigate(url))
		if err != nil && !strings.Contains(err.Error(), networkChanged) {
			p.t.Fatal(err)
		}
		if err == nil &&
			!evaluate[bool](p, `performance.getEntriesByType("resource").some((r) => /\.(js|css)$/.test(r.name) && !r.responseStatus)`) {
			return
		}
		p.t.Log("loading the page again")
		p.do(chromedp.Navigate("about:blank"))
	}
}

// patience bounds each wait for a page. One wait can cover a hundred requests, such as the copies before a deletion,
// and on a busy machine those take more than half a minute.
const patience = 2 * time.Minute

// do runs actions with a timeout. It repeats one whose element the page replaced after the action had found it.
func (p *page) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	for _, action := range actions {
		err := chromedp.Do(ctx, action)
		for err != nil && strings.Contains(err.Error(), "Could not find node with given id") {
			err = chromedp.Do(ctx, action)
		}
		if err != nil {
			p.t.Fatal(err)
		}
	}
}

func evaluate[T any](p *page, js string) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](inScope(js), chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("%s: %v", js, err)
	}
	return value
}

// until waits until an expression is true. Errors count as false, because the page may be loading.
func (p *page) until(js string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience+10*time.Second)
	defer cancel()
	check.Until(p.t, patience, func() (bool, string) {
		done, err := chromedp.Run(ctx, chromedp.Evaluate[bool](inScope("!!("+js+")")))
		if !done {
			time.Sleep(40 * time.Millisecond) // faster polling takes the CPU from the page
		}
		return done, fmt.Sprintf("%s (error: %v)", js, err)
	})
}

// inScope lets a script use $ for the first visible element that matches a selector, and $$ for all of them.
func inScope(js string) string {
	return `{ const $$ = (s) => [...document.querySelectorAll(s)].filter((el) => el.checkVisibility()), $ = (s) => $$(s)[0];` + js + "}"
}

// fits checks that nothing is wider than the screen.
func (p *page) fits() {
	p.t.Helper()
	if wide := evaluate[int64](p, "document.documentElement.scrollWidth"); wide > p.width {
		p.t.Errorf("the page is %d pixels wide, the screen %d", wide, p.width)
	}
}

// shoot saves a screenshot if KGS_TEST_SCREENSHOTS is set.
func (p *page) shoot(name string) {
	p.t.Helper()
	dir := os.Getenv("KGS_TEST_SCREENSHOTS")
	if dir == "" {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	png, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("ui-%s-%d.png", name, p.width)), png, 0o644)
	}
	if err != nil {
		p.t.Log(err)
	}
}

// indexBuilding is the error on the console if a node needs more than a second to build the index for a path. It
// does so at the first request.
func indexBuilding(node *proc.Node, path string) string {
	return "503 (Service Unavailable) " + node.URL + path
}

// quiet checks that the console has no errors except the expected ones. Violations of the content security
// policy appear there, too.
func (p *page) quiet(but ...string) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, text := range p.errors {
		if !slices.ContainsFunc(but, func(s string) bool { return strings.Contains(text, s) }) {
			p.t.Errorf("error on the console: %s", text)
		}
	}
}
