package browser

import (
	"strings"
	"testing"
)

// asIfLarge makes a search get one link per request, and the advice to scan. A scan gets seven links per request.
const asIfLarge = `if (!url.includes("search=") || url.includes("key=")) return;
	const scanning = url.includes("after=");
	if (scanning) {
		window.scans = (window.scans ?? 0) + 1;
		await window.held;
	}
	const answer = await (await node(url.replace(/limit=\d+/, scanning ? "limit=7" : "limit=1"), options)).json();
	return Response.json({ ...answer, progress: { read: 50_000, candidates: 9_000_000, scan_after: 90_000 } })`

func TestLongSearch(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "seed")
	seed(t, node, 70)
	command(t, node, "", "links", "create", "https://go.dev/doc/", "--alias", "other")
	for _, alias := range []string{"seed1", "seed2", "seed3", "seed4"} {
		command(t, node, "", "links", "create", "https://go.dev/"+alias, "--alias", alias)
	}

	// Read both pages without a scan.
	p := open(t, 1280, node.URL+"/ui/#links?search=seed")
	const keys = "#link-list .short b"
	shown := func(pageRange string) string {
		p.shows("#page-range", pageRange)
		return strings.Join(evaluate[[]string](p, `[...document.querySelectorAll("`+keys+`")].map((b) => b.textContent)`), "|")
	}
	first := shown("1–50")
	p.click("#next")
	second := shown("51–75")

	// The exact key and the progress appear while the search runs.
	p.fill("[name=search]", "other")
	p.lists(keys, "/other")
	p.run("void (window.held = new Promise((go) => { window.release = go; }))")
	p.intercept(asIfLarge)
	p.fill("[name=search]", "seed")
	p.lists("#links-exact a", "seed")
	p.lists("#link-count, #link-progress", "Searching…|100,000 of 9,000,000 links")
	p.fits()
	p.shoot("long-search")

	// A scan finds the same pages.
	p.run("release()")
	p.lists("#link-count, #link-progress", "75 links|")
	p.lists(keys, first)
	p.until("scans > 1")
	p.click("#next")
	p.shows("#page-range", "51–75")
	p.lists(keys, second)
}
