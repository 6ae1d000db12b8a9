package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/geotest"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestVisits(t *testing.T) {
	t.Parallel()
	findBrowser(t)
	countries := tempFile(t, string(geotest.File(map[string]geotest.Record{"127.0.0.0/8": geotest.Country("NZ")})))
	node := proc.Start(t, 1, "--geoip", countries).Nodes[0]
	for _, key := range []string{"sale", "news"} {
		command(t, node, "unused", "links", "create", "https://example.org/", "--alias", key, "--tag", key)
		visit(t, node.URL+"/"+key, "")
	}
	robot, err := (&http.Client{CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}}).Get(node.URL + "/news")
	if err != nil {
		t.Fatal(err)
	}
	robot.Body.Close()
	p := open(t, 360, node.URL+"/ui/#visits?bots=1")
	p.shows("#visit-figures", "In this range 3 All time 3 Bots, included 1")
	p.reread() // on a slow machine, the page rarely reads the top links again
	p.lists("#top-links a", "news|sale")
	p.click("#with-bots input")
	p.shows("#visit-figures", "In this range 2 All time 2 Bots, left out 1")
	p.lists("#tops bdi", "New Zealand|Direct|Firefox|Linux")
	p.click("#visit-files")
	if file := p.download(func() { p.choose("#menu", "Visits by link") }); !strings.Contains(file, ",news,1,1,0,1,") {
		t.Error(file)
	}
	p.enter("#visit-scope [name=tag]", "sale")
	p.shows("#visit-figures", "In this range 1")
	p.shows("#visit-reach", "1 of 1 link was visited.")

	// From now on, the reports lag. Polling shows that, and neither counts the links again nor hurries the cluster.
	p.run(`{
		const realFetch = window.fetch;
		window.requested = [];
		window.fetch = async (url, options) => {
			window.requested.push(url.pathname);
			const response = await realFetch(url, options);
			if (!/v1.visits(.reach)?$/.test(url.pathname) || url.searchParams.has("format") || !response.ok) return response;
			return Response.json({ ...await response.json(), lagging: true, counted_until: "2027-01-31T06:30:00Z" });
		};
	}`)
	p.shows("#visit-lag", "Counted until 31 Jan 2027, 12:00:00.")
	p.until(`!window.requested.some((path) => /reach|wait/.test(path))`)

	p.choose("#presets", "7 days")
	p.shows("#visit-reach", "1 of 1 link was visited, counted until 31 Jan 2027, 12:00:00.")
	p.click("#hourly input")
	p.until(`$$(".bars i").length === 168`)
	p.ticksMatchBars(4)
	p.accessible("visits")
	p.click("#visit-files")
	if file := p.download(func() {
		p.choose("#menu", "Visits by hour")
	}); !strings.HasPrefix(file, "\ufeffhour,visits\n") || strings.Count(file, ":00:00+05:30,1\n") != 1 {
		t.Error(file)
	}
	p.until(`window.requested.includes("/v1/visits/wait")`)
	p.choose("#visit-kinds", "Unknown keys")
	p.shows("#visit-figures", "In this range 0")

	p.run(`location.hash = "#links/sale?days=1"`)
	p.until(`$$("#link .bars i").length === 24 && $$('.bars i[data-tip$=": 1 visit"]').length === 1`)
	p.ticksMatchBars(3)
	p.lists("#tops bdi", "New Zealand|Direct|Firefox|Linux")
	p.quiet(indexBuilding(node, "/v1/visits"), indexBuilding(node, "/v1/tags?"))
}

// ticksMatchBars waits until the chart has n labels that do not overlap, each below a bar with its date or time.
func (p *page) ticksMatchBars(n int) {
	p.t.Helper()
	p.until(fmt.Sprintf(`$$(".ticks span").length === %d && $$(".ticks span").every((tick, i, all) => {
		const box = (el) => el.getBoundingClientRect(), { left, right } = box(tick);
		return (i === 0 || box(all[i - 1]).right < left) &&
			$$(".bars i").some((bar) => bar.dataset.tip.includes(tick.textContent) && box(bar).left < right && box(bar).right > left);
	})`, n))
}
