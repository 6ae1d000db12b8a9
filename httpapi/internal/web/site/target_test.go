package site

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestCheckTarget(t *testing.T) {
	long := "https://a.example/" + strings.Repeat("x", 2048-len("https://a.example/"))
	for _, row := range []struct {
		url string
		ok  bool
	}{
		{"http://a.example", true},
		{"https://a.example/", true},
		{"HTTPS://A.Example/Path", true},
		{"https://a.example/a%20b?q=%zz&x=<>&y#f?g#h", true},
		{"https://a.example?x", true},
		{"https://a.example#x", true},
		{"https://a.example:8443/", true},
		{"https://a.example:/", true},
		{"https://müller.example/ü/日本?q=é#ß", true},
		{"https://xn--mller-kva.example/", true},
		{"https://my_host.example/", true},
		{"https://-a-.example/", true},
		{"https://a.example/u@h:p", true},
		{"https://a.example/\\x", true},
		{"https://93.184.216.34/", true},
		{"https://[2001:db8::1]:8080/", true},
		{"https://intranet/", true},
		{"http://127.0.0.1:9999/", true},
		{long, true},

		{"", false},
		{long + "x", false},
		{"a.example", false},
		{"//a.example/", false},
		{"/path", false},
		{"ftp://a.example/", false},
		{"javascript:alert(1)", false},
		{"data:text/html,x", false},
		{"httpss://a.example/", false},
		{" https://a.example/", false},
		{"https:/a.example/", false},
		{"https:a.example/", false},
		{"https:\\\\a.example/", false},
		{"https://", false},
		{"https:///a.example/", false},
		{"https://?x", false},
		{"https://:80/", false},
		{"https://.", false},
		{"https://u@a.example/", false},
		{"https://u:p@a.example/", false},
		{"https://@a.example/", false},
		{"https://a.example\\@b.example/", false},
		{"https://a.example\\b", false},
		{"https://a.example/a b", false},
		{"https://a.example/a\tb", false},
		{"https://a.example/a\r\nSet-Cookie: x=y", false},
		{"https://a.example/\x00", false},
		{"https://a.example/\x7f", false},
		{"https://a.example/\u0085", false},
		{"https://a.example/\u00a0", false},
		{"https://a.example/\u2028", false},
		{"https://a.example/\xff", false},
		{"https://a.example:x/", false},
		{"https://a.example:0/", false},
		{"https://a.example:65536/", false},
		{"https://a.example:-1/", false},
		{"https://[::1/", false},
		{"https://[::1:/", false},
		{"https://[::1]x/", false},
		{"https://[fe80::1%25eth0]/", false},
		{"https://[1.2.3.4]/", false},
		{"https://::1/", false},
		{"https://a%zz.example/", false},
		{"https://a%2fb.example/", false},
		{"https://a<b.example/", false},
		{"https://xn--\xc3\xbc.example/", false},
		{"https://127.1:9999/", false},
		{"https://2130706433/", false},
		{"https://0x7f000001/", false},
		{"https://1.2.3.4.5/", false},

		// Hosts of this service: the base URL, OwnHosts and the Host header.
		{"https://kgs.example/", false},
		{"http://kgs.example/abc", false},
		{"https://kgs.example:443/", false},
		{"https://KGS.Example./", false},
		{"https://k%67s.example/", false},
		{"https://ｋｇｓ.example/", false},
		{"https://kgs.example?x", false},
		{"https://kgs.example#x", false},
		{"https://kgs.example:8443/", true},
		{"https://kgs.example.org/", true},
		{"https://sub.kgs.example/", true},
		{"https://short.example/", false},
		{"http://10.0.0.1:8080/", false},
		{"http://10.0.0.1:08080/", false},
		{"http://[::ffff:10.0.0.1]:8080/", false},
		{"http://10.0.0.1/", true},
		{"http://node1.test:8080/", false},
		{"http://NODE1.test:8080/x", false},
		{"http://node1.test/", true},
	} {
		own, err := New(noDomains{}, Config{BaseURL: "https://kgs.example", OwnHosts: []string{"short.example", "10.0.0.1:8080"}})
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest("POST", "/v1/links", nil)
		r.Host = "node1.test:8080"
		if err := own.CheckTarget(row.url, r); (err == nil) != row.ok {
			t.Errorf("%.80q: got %v, want an error: %t", row.url, err, !row.ok)
		}
	}
}

func TestLoopbackIsOneHost(t *testing.T) {
	own, err := New(noDomains{}, Config{BaseURL: "http://127.0.0.1:8080"})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest("POST", "/v1/links", nil)
	for _, target := range []string{"http://localhost:8080/", "http://[::1]:8080/", "http://127.0.0.2:8080/", "http://0.0.0.0:8080/", "http://[0:0::1]:8080/", "http://x.localhost:8080"} {
		if own.CheckTarget(target, r) == nil {
			t.Errorf("%s is accepted", target)
		}
	}
	if err := own.CheckTarget("http://localhost:8081/", r); err != nil {
		t.Errorf("another port: %v", err)
	}
}

func BenchmarkCheckTarget(b *testing.B) {
	own, err := New(noDomains{}, Config{BaseURL: "http://127.0.0.1:8080"})
	if err != nil {
		b.Fatal(err)
	}
	r := httptest.NewRequest("POST", "http://127.0.0.1:8080/v1/links", nil)
	for b.Loop() {
		if err := own.CheckTarget("https://www.example.org/articles/2026/why-keys-collide.html", r); err != nil {
			b.Fatal(err)
		}
	}
}

type noDomains struct{}

func (noDomains) DomainSet() *fsm.DomainSet { return nil }

// addresses are the HTTP addresses of members.
type addresses []string

func (a addresses) Revision() uint64 { return 1 }

func (a addresses) Nodes() (nodes []*pb.Node, err error) {
	for _, address := range a {
		nodes = append(nodes, &pb.Node{Http: address})
	}
	return nodes, nil
}

func TestAMemberOwnsOnlyThePagesBelowItsPath(t *testing.T) {
	own, err := New(noDomains{}, Config{
		BaseURL:  "https://kgs.example/go",
		OwnHosts: []string{"proxy.test"},
		Members:  addresses{"http://proxy.test/n1", "http://proxy.test/n2/", "https://kgs.example/n3", "http://n4.test"},
	})
	check.NoError(t, err)

	r := httptest.NewRequest("POST", "http://proxy.test/v1/links", nil)
	for target, isOwn := range map[string]bool{
		"http://proxy.test/n1/abc":    true,
		"http://proxy.test/n2":        true,
		"http://proxy.test/x/../n2/a": true,
		"https://kgs.example/go/abc":  true,
		"https://kgs.example/n3/abc":  true,
		"http://n4.test/wiki":         true,
		"http://proxy.test/wiki":      false,
		"http://proxy.test/n10":       false,
		"http://proxy.test/":          false,
		"https://kgs.example/wiki":    false,
	} {
		if err := own.CheckTarget(target, r); (err != nil) != isOwn {
			t.Errorf("CheckTarget(%s) = %v, want an error: %t", target, err, isOwn)
		}
	}
}

func TestAShortURLBelowAPath(t *testing.T) {
	own, err := New(noDomains{}, Config{
		BaseURL: "https://kgs.example/go",
		Members: addresses{"http://proxy.test/n1", "http://n2.test:8080"},
	})
	check.NoError(t, err)

	// The request comes through another site, which passes API calls on and keeps the Host header.
	local := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8083}
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, local)
	r := httptest.NewRequestWithContext(ctx, "PATCH", "http://company.test/v1/links/abc", nil)
	for target, want := range map[string]bool{
		"https://kgs.example/go/abc":   true,
		"https://KGS.example/go/%61bc": true,
		"https://kgs.example/go/abc).": true,
		"http://proxy.test/n1/abc":     true,
		"http://n2.test:8080/abc":      true,
		"http://127.0.0.1:8083/abc":    true,
		"http://company.test/abc":      false,
		"https://kgs.example/abc":      false,
		"https://kgs.example/go/ABC":   false,
		"http://proxy.test/abc":        false,
		"http://n2.test/abc":           false,
	} {
		if got := own.IsShortURLOf("abc", target, r); got != want {
			t.Errorf("IsShortURLOf(%s) = %t, want %t", target, got, want)
		}
	}
}
