package site

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

// proxied is a site behind proxies in 10.0.0.0/8 and 2001:db8:1::/48.
func proxied() *Site {
	return &Site{node: noDomains{}, trusted: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8:1::/48")}}
}

func requestFrom(peer string, forwarded ...string) *http.Request {
	r := &http.Request{RemoteAddr: peer, Header: http.Header{}}
	for _, line := range forwarded {
		r.Header.Add("X-Forwarded-For", line)
	}
	return r
}

func TestClientAddress(t *testing.T) {
	for _, row := range []struct {
		name, peer string
		forwarded  []string
		want       string
	}{
		{"nothing forwarded", "192.0.2.1:5", nil, "192.0.2.1"},
		{"spoofed by a stranger", "192.0.2.1:5", []string{"198.51.100.1"}, "192.0.2.1"},
		{"spoofed as a proxy by a stranger", "192.0.2.1:5", []string{"198.51.100.1, 10.0.0.1"}, "192.0.2.1"},
		{"a proxy's own request", "10.0.0.1:5", nil, "10.0.0.1"},
		{"through a proxy", "10.0.0.1:5", []string{"198.51.100.1"}, "198.51.100.1"},
		{"spoofed through a proxy", "10.0.0.1:5", []string{"203.0.113.9, 198.51.100.1"}, "198.51.100.1"},
		{"through two", "10.0.0.1:5", []string{"203.0.113.9,198.51.100.1 , 10.0.0.2"}, "198.51.100.1"},
		{"two lines", "10.0.0.1:5", []string{"203.0.113.9, 198.51.100.1", "10.0.0.2"}, "198.51.100.1"},
		{"spoofed line before", "10.0.0.1:5", []string{"203.0.113.9", "198.51.100.1"}, "198.51.100.1"},
		{"all trusted", "10.0.0.1:5", []string{"10.0.0.3, 10.0.0.2"}, "10.0.0.3"},
		{"IPv6", "[2001:db8:1::7]:5", []string{"2001:db8:2::1"}, "2001:db8:2::1"},
		{"IPv6, a stranger", "[2001:db8:2::7]:5", []string{"2001:db8:3::1"}, "2001:db8:2::7"},
		{"IPv6 with a port", "[2001:db8:1::7]:5", []string{"[2001:db8:2::1]:80"}, "2001:db8:2::1"},
		{"IPv6 in brackets", "[2001:db8:1::7]:5", []string{"[2001:db8:2::1]"}, "2001:db8:2::1"},
		{"IPv4 with a port", "10.0.0.1:5", []string{"198.51.100.1:80"}, "198.51.100.1"},
		{"IPv4 within IPv6", "[::ffff:10.0.0.1]:5", []string{"::ffff:198.51.100.1, ::ffff:10.0.0.2"}, "198.51.100.1"},
		{"zone", "10.0.0.1:5", []string{"fe80::1%eth0"}, "fe80::1"},
		{"garbage", "10.0.0.1:5", []string{"unknown"}, "10.0.0.1"},
		{"garbage after an address", "10.0.0.1:5", []string{"198.51.100.1, unknown, 10.0.0.2"}, "10.0.0.2"},
		{"empty", "10.0.0.1:5", []string{""}, "10.0.0.1"},
		{"empty item", "10.0.0.1:5", []string{"198.51.100.1,"}, "10.0.0.1"},
		{"IPv4 in brackets", "10.0.0.1:5", []string{"[198.51.100.1]"}, "10.0.0.1"},
		{"too long for an address", "10.0.0.1:5", []string{strings.Repeat("1", 30_000)}, "10.0.0.1"},
		{"no IP connection", "@", []string{"198.51.100.1"}, "invalid IP"},
	} {
		t.Run(row.name, func(t *testing.T) {
			if got := proxied().ClientAddress(requestFrom(row.peer, row.forwarded...)).String(); got != row.want {
				t.Errorf("%s, want %s", got, row.want)
			}
		})
	}
	if got := (&Site{}).ClientAddress(requestFrom("10.0.0.1:5", "198.51.100.1")).String(); got != "10.0.0.1" {
		t.Errorf(`without trusted proxies: got %s, want "10.0.0.1"`, got)
	}
}

func TestClientName(t *testing.T) {
	for peer, want := range map[string]string{"192.0.2.1:5": "192.0.2.1:5", "10.0.0.1:5": "198.51.100.1", "@": "@"} {
		if got := proxied().ClientName(requestFrom(peer, "198.51.100.1")); got != want {
			t.Errorf("%s: %s, want %s", peer, got, want)
		}
	}
}

// Whatever a client sends first, the result is what the proxy appended. Headers from untrusted addresses are
// ignored.
func FuzzForwardedFor(f *testing.F) {
	for _, seed := range []string{"", "198.51.100.1", "203.0.113.9, 10.0.0.2", "unknown", "[2001:db8::1]:80", ",", " , \t", "::ffff:10.0.0.1", "fe80::1%a,b", "[", "[]", "1.2.3.4:"} {
		f.Add(seed, seed)
	}
	s, own := proxied(), netip.MustParseAddr("198.51.100.77")
	f.Fuzz(func(t *testing.T, first, second string) {
		if got := s.ClientAddress(requestFrom("192.0.2.1:5", first, second)).String(); got != "192.0.2.1" {
			t.Errorf(`from a stranger: got %s, want "192.0.2.1"`, got)
		}
		for _, lines := range [][]string{{first, second, own.String()}, {first, second + "," + own.String()}, {first + "," + second + ", " + own.String() + ", 10.0.0.9"}} {
			if got := s.ClientAddress(requestFrom("10.0.0.1:5", lines...)); got != own {
				t.Errorf("%q: got %s, want %s", lines, got, own)
			}
		}
		got := s.ClientAddress(requestFrom("10.0.0.1:5", first, second))
		if !got.IsValid() || got.Is4In6() || got.Zone() != "" {
			t.Errorf(`not a plain address: got %s; want IsValid() = true, Is4In6() = false and Zone() = ""`,
				got)
		}
		if !s.trusts(got) && !strings.Contains(first+second, ":") && !strings.Contains(first+second, got.String()) {
			t.Errorf("nobody said %s", got)
		}
	})
}

// Short URLs have the scheme that the client used with the proxy.
func TestSchemeBehindAProxy(t *testing.T) {
	for _, c := range []struct {
		peer, header string
		tls          bool
		want         string
	}{
		{"10.0.0.1:5", "X-None: x", false, "http"}, {"10.0.0.1:5", "X-None: x", true, "https"},
		{"10.0.0.1:5", "X-Forwarded-Proto: https", false, "https"}, {"10.0.0.1:5", "X-Forwarded-Proto: HTTPS, http", false, "https"},
		{"10.0.0.1:5", "X-Forwarded-Proto: http", true, "http"}, {"10.0.0.1:5", "X-Forwarded-Proto: gopher", false, "http"},
		{"10.0.0.1:5", "Forwarded: for=192.0.2.1;proto=https;by=10.0.0.1, for=10.0.0.2;proto=http", false, "https"},
		{"10.0.0.1:5", `Forwarded: For="[2001:db8::1]:47011"; Proto="https"`, false, "https"},
		{"10.0.0.1:5", "Forwarded: for=192.0.2.1", false, "http"},
		{"192.0.2.1:5", "X-Forwarded-Proto: https", false, "http"}, {"192.0.2.1:5", "Forwarded: proto=http", true, "https"},
	} {
		s := proxied()

		r := httptest.NewRequest("GET", "/", nil)
		r.Host, r.RemoteAddr = "s.example", c.peer
		if c.tls {
			r.TLS = &tls.ConnectionState{}
		}
		name, value, _ := strings.Cut(c.header, ": ")
		r.Header.Set(name, value)
		if got := s.ShortURL(r, "abc"); got != c.want+"://s.example/abc" {
			t.Errorf("%+v: got %s, want %s", c, got, c.want+"://s.example/abc")
		}
	}

}

func TestClientAddressFromForwarded(t *testing.T) {
	for line, want := range map[string]string{
		"for=203.0.113.9, for=198.51.100.1;proto=https, for=10.0.0.2": "198.51.100.1",
		`for="[2001:db8:2::1]:47011";by=10.0.0.1`:                     "2001:db8:2::1",
		"for=198.51.100.1, for=unknown":                               "10.0.0.1",
		"for=_hidden":                                                 "10.0.0.1",
		"proto=https":                                                 "10.0.0.1",
	} {
		r := requestFrom("10.0.0.1:5")
		r.Header.Set("Forwarded", line)
		if got := proxied().ClientAddress(r).String(); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
		for other, want := range map[string]string{"unknown": "10.0.0.1", "192.0.2.7": "10.0.0.1", want: want} {
			if other == "192.0.2.7" && !strings.Contains(line, "for=") {
				want = other
			}
			r.Header.Set("X-Forwarded-For", other)
			if got := proxied().ClientAddress(r).String(); got != want {
				t.Errorf("%s with X-Forwarded-For %s: %s, want %s", line, other, got, want)
			}
		}
	}
}

// The proxy 10.0.0.1 writes both headers. The one in front of it, 10.0.0.2, writes only one.
func TestAChainOfDifferentProxies(t *testing.T) {
	for legacy, standard := range map[string]string{"192.0.2.7, 10.0.0.2": "for=10.0.0.2", "10.0.0.2": "for=192.0.2.7, for=10.0.0.2"} {
		r := requestFrom("10.0.0.1:5", legacy)
		r.Header.Set("Forwarded", standard)
		if got := proxied().ClientAddress(r).String(); got != "192.0.2.7" {
			t.Errorf(`%s with %s: got %s, want "192.0.2.7"`, legacy, standard, got)
		}
	}
}

func TestAVisitorCannotHideFromTheLog(t *testing.T) {
	r := requestFrom("10.0.0.1:5", "192.0.2.7")
	r.Header.Set("Forwarded", "for=192.0.2.8")
	want := "10.0.0.1 (X-Forwarded-For 192.0.2.7, Forwarded 192.0.2.8)"
	if got := proxied().ClientName(r); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHostBehindAProxy(t *testing.T) {
	for _, c := range []struct{ peer, legacy, standard, want string }{
		{"10.0.0.1:5", "s.example", "", "s.example"},
		{"10.0.0.1:5", "", `host="s.example:8443"`, "s.example:8443"},
		{"10.0.0.1:5", "forged.example, s.example", `host="S.example:443"`, "s.example"},
		{"10.0.0.1:5", "forged.example", "host=s.example", "node:8080"},
		{"10.0.0.1:5", "s.example/path", "", "node:8080"},
		{"192.0.2.1:5", "s.example", "", "node:8080"},
	} {
		r := requestFrom(c.peer)
		r.Host = "node:8080"
		r.Header.Set("Forwarded", c.standard)
		if c.legacy != "" {
			r.Header.Set("X-Forwarded-Host", c.legacy)
		}
		short := proxied().ShortURL(r, "abc")
		if key, ok := proxied().IDOfShortURL(short, r); short != "http://"+c.want+"/abc" || key != "abc" || !ok {
			t.Errorf(`%+v: %s, which a search reads as %q, %v; want %s, "abc" and true`,
				c, short, key, ok, "http://"+c.want+"/abc")
		}
	}
}
