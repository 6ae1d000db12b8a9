package browser

import (
	"strings"
	"testing"
)

func TestKeys(t *testing.T) {
	t.Parallel()
	p := open(t, 360, single(t).URL+"/ui/#keys")
	p.click("#take button")
	first := p.text("#taken pre")
	p.until(`$("#taken pre").getBoundingClientRect().bottom < innerHeight`)
	p.shows(".answers", "Issued 5 ")

	p.fill("#new-space [name=length]", "2")
	p.shows("#space-size.warn", "choose another length")
	p.fill("#new-space [name=length]", "10")
	p.fill("#new-space [name=prefix]", "V-")
	p.until(`$(".space")`)
	p.click("#new-space [name=check]", "#new-space [name=ignore-case]")
	p.shows("#space-size", "1.1 quadrillion keys of 13 characters")
	p.enter("#new-space [name=name]", "vouchers")
	p.shows("[data-key=vouchers].space", "10 characters from an alphabet of 32, prefix V-, with a check character, ignoring case")

	p.focused("#take [name=count]")
	p.enter("#take [name=count]", "1001")
	p.shows("#taken li", "1,001 keys from vouchers")
	if file := p.download(func() { p.choose("#taken", "Download") }); strings.Count(file, "V-") != 1001 {
		t.Errorf("the file has %d keys", strings.Count(file, "V-"))
	}
	p.fits()
	p.choose("#taken", "Return keys")
	p.confirm()
	p.lists("#taken pre", first)
	p.quiet()
}

// There may be a thousand key spaces, and their figures change each second.
func TestKeyspacesAreOnlyDrawnWhenTheyAreSeenAndChanged(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "keyspace", "create", "quiet", "--alphabet", "hex", "--length", "12")
	p := open(t, 1000, node.URL+"/ui/#links")
	p.run(`import("./keyspaces.js").then((m) => { window.loaded = m; })`)
	p.until(`window.loaded`)
	p.run(`window.cards = [];
		const create = document.createElement;
		document.createElement = function(tag) { const el = create.call(this, tag); if (tag === "article") cards.push(el); return el; };
		window.drawn = () => cards.splice(0).filter((el) => el.matches(".space")).map((el) => el.dataset.key)`)
	p.run(`fetch("../v1/keyspaces").then((r) => r.json()).then((all) => { loaded.updateKeyspaces(all.keyspaces); window.unseen = drawn(); })`)
	p.until(`window.unseen?.length === 0`)

	p.click(`.top nav a[href="#keys"]`)
	p.shows("[data-key=quiet].space", "12 characters")
	p.until(`$("#take [name=keyspace]").options.length === 2`)
	p.run(`drawn(); window.later = new Set()`)
	command(t, node, "", "keys", "take")
	p.until(`(drawn().forEach((name) => later.add(name)), later.has("default") && !later.has("quiet"))`)
	p.quiet(indexBuilding(node, "/v1/links?"))
}
