package browser

import (
	"strings"
	"testing"
)

func TestKeys(t *testing.T) {
	p := open(t, 360, single(t).URL+"/ui/#keys")
	p.click("#take button")
	first := p.text("#taken pre")
	p.until(`$("#taken pre").getBoundingClientRect().bottom < innerHeight`)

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

// The header warns of a pace that lasts, not of one large request.
func TestKeysRunOut(t *testing.T) {
	p := open(t, 1280, single(t).URL+"/ui/#keys")
	take := func() {
		p.run(`fetch("../v1/keys", { method: "POST", body: new Blob(['{"keyspace":"codes","count":5000}']) })`)
	}
	evaluate[int](p, `fetch("../v1/keyspaces", { method: "POST", body: new Blob(['{"name":"codes","alphabet":"digits","length":8,"prefix":"c-"}']) }).then((r) => r.status)`)
	take()
	take()
	p.until(`/exhausted in .* (hour|minute)s? at this rate/.test($("[data-key=codes] .forecast").textContent)`)
	p.lists("#health-text", "Healthy")
	p.run(`const now = performance.now.bind(performance); performance.now = () => now() + 120_000`)
	take()
	p.lists("#health-text", "Keys run out")
}
