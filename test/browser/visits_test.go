package browser

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/geotest"
	"github.com/kgs-cluster/kgs/test/proc"
)

func TestVisits(t *testing.T) {
	findBrowser(t)
	countries := tempFile(t, string(geotest.File(map[string]geotest.Record{"127.0.0.0/8": geotest.Country("NZ")})))
	node := proc.Start(t, 1, "--geoip", countries).Nodes[0]
	for _, key := range []string{"sale", "news"} {
		command(t, node, "unused", "links", "create", "https://example.org/", "--alias", key, "--tag", key)
		visit(t, node.URL+"/"+key, "")
	}
	p := open(t, 360, node.URL+"/ui/#visits")
	p.shows("#visit-figures", "In this range 2")
	p.lists("#tops bdi", "New Zealand")
	p.enter("#visit-scope [name=tag]", "sale")
	p.shows("#visit-figures", "In this range 1")
	p.choose("#presets", "7 days")
	p.click("#hourly input")
	p.until(`$$(".bars i").length === 168`)
	p.accessible("visits")
	p.click("#visit-files")
	if file := p.download(func() { p.choose("#menu", "Visits by hour") }); !strings.HasPrefix(file, "hour,visits\n") || strings.Count(file, ":00:00Z,1\n") != 1 {
		t.Error(file)
	}
	p.choose("#visit-kinds", "Unknown keys")
	p.shows("#visit-figures", "In this range 0")

	p.run(`location.hash = "#links/sale?days=1"`)
	p.until(`$$("#link .bars i").length === 24 && $$('.bars i[data-tip$=": 1 visit"]').length === 1`)
	p.lists("#tops bdi", "New Zealand|Firefox|Linux")
	p.quiet()
}
