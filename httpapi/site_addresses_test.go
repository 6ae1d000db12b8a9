package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Without a base URL, a visitor's headers can change the short URL. Shared caches must not store such a QR code.
func TestVisitorsHeadersStayWithThem(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		caching := func(headers ...string) string {
			return n.visit("GET", "go.example", "/abc/qr?format=svg", headers...).Header().Get("Cache-Control")
		}
		if got := caching("X-Forwarded-Proto: http"); got != "public, max-age=3600" {
			t.Errorf("with a base URL: got %s, want public, max-age=3600", got)
		}
		c := Config{Service: n.Node}
		trustProxies(&c)
		n.s = serverWith(t, c)
		for header, want := range map[string]string{
			"X-Forwarded-Host: go.example:8443": "http://go.example:8443/abc", "X-Forwarded-Proto: https": "https://go.example/abc",
			"X-Forwarded-Host: go.example:1@evil.example": "http://go.example/abc", `Forwarded: host="go.example:1/x"`: "http://go.example/abc",
		} {
			if page := n.visit("GET", "go.example", "/abc+", header).Body.String(); !strings.Contains(page, want) ||
				caching(header) != "private, max-age=3600" {
				t.Errorf("%s: the QR code is %q; want %s in %s", header, caching(header), want, page)
			}
		}
	})
}

// A cache in front of the proxy would store the default domain's response under go.example.
func TestAVisitorCannotHideTheForwardedHost(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		c := Config{Service: n.Node, BaseURL: base}
		trustProxies(&c)
		n.s = serverWith(t, c)
		for _, forged := range []string{"node1", "no host"} {
			r := n.visit("GET", "node1", "/abc/qr?format=svg", "Forwarded: host=go.example", "X-Forwarded-Host: "+forged)
			if got := r.Header().Get("Cache-Control"); got != "private, max-age=3600" {
				t.Errorf("%s: got %s, want private, max-age=3600", forged, got)
			}
		}
	})
}

// Events have the port through which their webhook was created, not the one on which the node listens.
func TestShortURLsInEvents(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		c := Config{Service: n.Node, OwnHosts: []string{"node1:8080"}}
		trustProxies(&c)
		n.s = serverWith(t, c)
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 8080})
		for _, c := range []struct{ host, forwarded, inDomain, inDefault string }{
			{"go.example", "", "https://go.example/abc", "https://node1:8080/abc"},
			{"node1:8080", "kgs.example:8443", "https://go.example:8443/abc", "https://kgs.example:8443/abc"},
		} {
			r := httptest.NewRequestWithContext(ctx, "POST", "https://"+c.host+"/v1/webhooks", strings.NewReader(`{"url":"https://crm.example/","paused":true}`))
			sendRequest(t, n.s, r, "X-Forwarded-Host: "+c.forwarded).wantStatus(201)
			hooks, _ := n.Machine().Webhooks()
			hooks = slices.DeleteFunc(slices.Clone(hooks), (*pb.Webhook).GetDeleted) // their rows stay until they are swept
			if len(hooks) != 1 {
				t.Fatalf("got the webhooks %v, want one", hooks)
			}
			own, _ := site.New(n.Node, site.Config{OwnHosts: n.s.config.OwnHosts})
			at := site.RequestAt(hooks[0].Origin)
			if a, b := own.ShortURL(at, fsm.LinkID("go.example", "abc")), own.ShortURL(at, "abc"); a != c.inDomain || b != c.inDefault {
				t.Errorf("%s: got %s and %s, want %s and %s", c.host, a, b, c.inDomain, c.inDefault)
			}
			n.send("DELETE", "/v1/webhooks/"+hooks[0].Id, "").wantStatus(204)
		}
	})
}

func TestLinkCannotPointToItsShortURL(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		create := func(target string, headers ...string) exchange {
			return send(t, n.s, "POST", "/v1/links", `{"url":"`+target+`"}`, headers...)
		}
		n.s = serverWith(t, Config{Service: n.Node, BaseURL: "https://kgs.example:8443/go"})
		create("https://go.example:8443/x").wantProblem(400, "invalid_url")
		create("https://go.example:9443/x").wantStatus(201)
		create("https://kgs.example:8443/x").wantStatus(201)
		c := Config{Service: n.Node}
		trustProxies(&c)
		n.s = serverWith(t, c)
		for _, target := range []string{"https://go.example:8443/x", "https://kgs.example:8443/x"} {
			create(target, "X-Forwarded-Host: kgs.example:8443").wantProblem(400, "invalid_url")
		}
		c.BaseURL = "https://kgs.example"
		n.s = serverWith(t, c)
		create("https://shop.example/x", "X-Forwarded-Host: shop.example").wantStatus(201) // a site that passes API calls on
	})
}

func TestLinkCannotPointToAnyMember(t *testing.T) {
	t.Parallel()
	specificationFor(t)
	check.Bubble(t, func(t *testing.T) {
		c := startCluster(t, 1)
		s := serverWith(t, Config{Service: c.Node("n1"), BaseURL: base})
		const atN2 = `"url":"http://n2:8080/loop"`

		// n2 is no member yet.
		send(t, s, "POST", "/v1/links", `{"alias":"old",`+atN2+`}`).wantStatus(201)
		send(t, s, "POST", "/v1/links", `{"alias":"other","url":"https://a.example/"}`).wantStatus(201)

		c.RunJoining("n2", nil)
		c.WaitRole(t, "n2", harness.Voter)

		// New and changed targets are refused.
		for _, r := range []struct{ method, path, body string }{
			{"POST", "/v1/links", `{` + atN2 + `}`},
			{"POST", "/v1/links", `{"url":"https://N2.:8080/"}`},
			{"POST", "/v1/links", `{"url":"https://a.example/","rules":[{"device":"ios",` + atN2 + `}]}`},
			{"PATCH", "/v1/links/other", `{` + atN2 + `}`},
			{"PATCH", "/v1/links/old", `{"url":"http://n2:8080/changed"}`},
			{"POST", "/v1/domains", `{"name":"go.example","root_url":"http://n2:8080/"}`},
		} {
			answer := send(t, s, r.method, r.path, r.body)
			answer.wantStatus(400)
			check.Contains(t, answer.Body.String(), "points to this service")
		}
		send(t, s, "POST", "/v1/links", `{"url":"http://n2:8081/loop"}`).wantStatus(201)

		// A stored link keeps its target, and can be restored.
		send(t, s, "PATCH", "/v1/links/old", `{"title":"Old",`+atN2+`}`).wantStatus(200)
		send(t, s, "DELETE", "/v1/links/old", "").wantStatus(204)
		send(t, s, "POST", "/v1/links", `{"alias":"old",`+atN2+`,"history":{"restore":true}}`).wantStatus(201)
		send(t, s, "PATCH", "/v1/links/other", `{`+atN2+`,"restore":true}`).wantStatus(200)

		c.Remove(t, "n2")
		send(t, s, "POST", "/v1/links", `{`+atN2+`}`).wantStatus(201)
	})
}

func TestTargetsOfADomain(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		set := func(members string) exchange {
			return n.send("PATCH", "/rest/v3/domains/redirects", `{"domain":"go.example",`+members+`}`)
		}
		want := func(locations map[string]string) {
			t.Helper()
			for path, location := range locations {
				if got := n.visit("GET", "GO.example:8080", path, browser).Header().Get("Location"); got != location {
					t.Errorf("%s leads to %q, want %q", path, got, location)
				}
			}
		}
		set(`"baseUrlRedirect":"https://a.example/{DOMAIN}","invalidShortUrlRedirect":"https://a.example/?q={ORIGINAL_PATH}",
			"regular404Redirect":"https://a.example/{ORIGINAL_PATH}"`).wantStatus(200)
		want(map[string]string{"/": "https://a.example/go.example", "/nope": "https://a.example/?q=%2Fnope", "/a/b%20c/?x": "https://a.example/a/b%20c/"})
		set(`"baseUrlRedirect":null`).wantStatus(200)
		want(map[string]string{"/": "", "/a/b": "https://a.example/a/b"})
		set(`"invalidShortUrlRedirect":null,"regular404Redirect":null`).wantStatus(200)
		want(map[string]string{"/nope": "", "/a/b": ""})
		set(`"regular404Redirect":"https://a.example{ORIGINAL_PATH}"`).wantStatus(400) // a visitor could choose the host

		n.s = serverWith(t, Config{Service: n.Node, BaseURL: "https://kgs.example/go"})
		n.send("PATCH", "/v1/domains/default", `{"unknown_key_url":"https://kgs.example/{ORIGINAL_PATH}"}`).wantStatus(200)
		for path, location := range map[string]string{"/nope": "https://kgs.example/nope", "/go/nope": ""} { // the second would loop
			if got := n.visit("GET", "kgs.example", path, browser).Header().Get("Location"); got != location {
				t.Errorf("%s leads to %q, want %q", path, got, location)
			}
		}
	})
}

// A client whose base URL ends with a slash sends two.
func TestTwoSlashes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		s := serverWith(t, Config{Service: node, BaseURL: base + "/go"})
		for path, status := range map[string]int{"//v1/links": 200, "/go//v1/links/abc": 200, "//abc": 302, "/%2Fv1/links": 404} {
			sendRequest(t, s, httptest.NewRequest("GET", path, nil)).wantStatus(status)
		}
	})
}
