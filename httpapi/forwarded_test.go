package httpapi

import (
	"crypto/tls"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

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
		s.service = adapt(&fakenode.Node{})
		r := httptest.NewRequest("GET", "/", nil)
		r.Host, r.RemoteAddr = "s.example", c.peer
		if c.tls {
			r.TLS = &tls.ConnectionState{}
		}
		name, value, _ := strings.Cut(c.header, ": ")
		r.Header.Set(name, value)
		if got := s.shortURL(r, "abc"); got != c.want+"://s.example/abc" {
			t.Errorf("%+v: %s", c, got)
		}
	}
	s, err := New(Config{Service: &fakenode.Node{Name: "n1"}}) // no proxy is known
	if err != nil {
		t.Fatal(err)
	}
	send(t, s, "POST", "/v1/links", `{"url":"https://a.example/"}`, "X-Forwarded-Proto: https").wantHeader("Location", "https://node1.test:8080/g00000")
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
		if got := proxied().clientAddress(r).String(); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
		r.Header.Set("X-Forwarded-For", "192.0.2.7")
		if got := proxied().clientAddress(r).String(); got != "192.0.2.7" {
			t.Errorf("%s replaces X-Forwarded-For: %s", line, got)
		}
	}
}
