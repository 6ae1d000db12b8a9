package geoip

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/geotest"
)

var world = geotest.File(map[string]geotest.Record{
	"192.0.2.0/25":    geotest.Country("DE"),
	"192.0.2.128/25":  geotest.Country("=1"),
	"198.51.100.0/24": {"country": "Japan", "country_code": "JP"},
	"203.0.113.0/24":  {"continent": "EU"},
	"2001:db8::/32":   {"country": "br"},
})

func TestCountries(t *testing.T) {
	db, err := parse(world)
	if err != nil {
		t.Fatal(err)
	}
	var f File
	f.current.Store(db)
	for text, want := range map[string]string{
		"192.0.2.127": "DE", "192.0.2.128": "", "198.51.100.1": "JP", "203.0.113.1": "", "2001:db8::1": "BR", "10.0.0.1": "", "::1": "", "none": "",
	} {
		address, _ := netip.ParseAddr(text)
		var got string
		if allocs := testing.AllocsPerRun(10, func() { got = f.Country(address) }); got != want || allocs > 0 {
			t.Errorf("%s: %q with %v allocations, want %q", text, got, allocs, want)
		}
	}
}

// The format has no checksum, so a changed byte may go unnoticed. But it must not crash or hang a node.
func TestDamagedFiles(t *testing.T) {
	for i := range world {
		if _, err := parse(world[:i]); err == nil {
			t.Errorf("the first %d bytes were accepted", i)
		}
		damaged := slices.Clone(world)
		damaged[i] ^= byte(i*37) | 1
		if db, err := parse(damaged); err == nil {
			db.reader.Lookup(netip.MustParseAddr("192.0.2.1"))
		}
	}
	shared := slices.Clone(world)
	for node := 8; node < 90; node++ { // both halves lead to the next node
		copy(shared[8*node+4:], shared[8*node:][:4])
	}
	for name, file := range map[string][]byte{"shared nodes": shared, "no countries": geotest.File(map[string]geotest.Record{"192.0.2.0/24": {"asn": 64496}})} {
		if _, err := parse(file); err == nil {
			t.Errorf("a file with %s was accepted", name)
		}
	}
}
