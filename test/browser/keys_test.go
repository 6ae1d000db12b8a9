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
