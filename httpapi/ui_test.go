package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestUI(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		send(t, s, "GET", "/ui/", "").wantStatus(200).wantHeader("Content-Type", "text/html; charset=utf-8")
		for path, contentType := range map[string]string{
			"/docs": "text/html; charset=utf-8", "/openapi.json": "application/json",
			"/ui/": "text/html; charset=utf-8", "/ui/app.js": "text/javascript; charset=utf-8",
			"/ui/app.css": "text/css; charset=utf-8", "/ui/icon.svg": "image/svg+xml",
		} {
			e := send(t, s, "GET", path, "").wantStatus(200).wantHeader("Content-Type", contentType).
				wantHeader("X-Content-Type-Options", "nosniff").wantHeader("Referrer-Policy", "no-referrer").wantHeader("Cache-Control", "no-cache")
			policy := e.Header().Get("Content-Security-Policy")
			for _, want := range []string{"default-src 'none'", "script-src 'self'", "style-src 'self'", "connect-src 'self'", "frame-ancestors 'none'", "base-uri 'none'"} {
				if !strings.Contains(policy+";", want+";") {
					t.Errorf("%q: %s is not in the policy %q", path, want, policy)
				}
			}
			if strings.Contains(policy, "unsafe") || strings.Contains(policy, "*") {
				t.Errorf("%q: the policy is lax: %q", path, policy)
			}
			etag := e.Header().Get("ETag")
			send(t, s, "GET", path, "", `If-None-Match: "other", W/`+etag).wantStatus(304).wantBody("").wantHeader("ETag", etag)
			send(t, s, "GET", path, "", `If-None-Match: "other"`).wantStatus(200)
			send(t, s, "HEAD", path, "").wantStatus(200).wantHeader("ETag", etag)
			send(t, s, "POST", path, "{}").wantProblem(405, "method_not_allowed")
		}
		if page, docs := send(t, s, "GET", "/ui/", ""), send(t, s, "GET", "/docs", ""); page.Body.String() == docs.Body.String() {
			t.Error("/docs is the web page")
		}
		for _, nothing := range []string{"index.html", "app", "nothing.js", "app.js/", "a/b", "../go.mod", "..%2fui.go", "ui/app.js"} {
			send(t, s, "GET", "/ui/"+nothing, "").wantProblem(404, "not_found")
		}
		send(t, s, "GET", "/ui", "").wantStatus(302).wantHeader("Location", "ui/")
		wantUnasked(t, node)
	})
}

// unreadyNode fails one check of its readiness.
type unreadyNode struct {
	*testNode
	failed cluster.Check
}

func (n unreadyNode) Ready() []cluster.Check { return append(n.Node.Ready(), n.failed) }

// The root redirects browsers to the page. Monitors and load balancers that are set up for no special path, or for
// a common one, learn whether the node can redirect.
func TestRoot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, unreadyNode{newNode(t), cluster.Check{Name: "leader", Detail: "no leader is known"}})
		send(t, s, "GET", "/", "", "Accept: text/html,application/xhtml+xml,*/*;q=0.8").wantStatus(302).
			wantHeader("Location", "ui/").wantHeader("Vary", "Accept").wantHeader("Cache-Control", "no-store")
		send(t, s, "GET", "/readyz", "").wantStatus(503)
		for _, path := range []string{"/", "/health", "/healthz", "/readyz/redirects", "/livez"} {
			send(t, s, "GET", path, "", "Accept: */*").wantStatus(200).wantBody("ok")
			send(t, s, "HEAD", path, "").wantStatus(200)
		}
		send(t, s, "GET", "/favicon.ico", "", browser).wantStatus(200).wantHeader("Content-Type", "image/svg+xml")
		sendRequest(t, s, httptest.NewRequest("OPTIONS", "/ui/", nil)).wantStatus(204).wantHeader("Allow", "OPTIONS, GET, HEAD")
		s.drain.Begin()
		send(t, s, "HEAD", "/", "").wantStatus(503)
	})
}
