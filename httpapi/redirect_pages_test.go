package httpapi

import (
	"crypto/sha256"
	"encoding/base64"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const browser = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// wantPage checks the properties common to all pages, and that the page contains texts.
func (e exchange) wantPage(status int, texts ...string) exchange {
	e.t.Helper()
	e.wantStatus(status).wantHeader("Content-Type", "text/html; charset=utf-8").wantHeader("Cache-Control", "no-store").
		wantHeader("X-Content-Type-Options", "nosniff").wantHeader("Referrer-Policy", "no-referrer")
	html := e.Body.String()
	style := regexp.MustCompile(`(?s)<style>(.*?)</style>`).FindStringSubmatch(html)
	if style == nil {
		e.t.Fatalf("no style: %s", html)
	}
	hash := sha256.Sum256([]byte(style[1]))
	policy := e.Header().Get("Content-Security-Policy")
	for _, want := range []string{"default-src 'none'", "style-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'", "frame-ancestors 'none'", "base-uri 'none'"} {
		if !strings.Contains(policy+";", want+";") {
			e.t.Errorf("%s is not in the policy %q", want, policy)
		}
	}
	for _, refused := range []string{"<script", " style=", " onclick=", "javascript:", "ZgotmplZ", `<img`} {
		if strings.Contains(html, refused) {
			e.t.Errorf("the page has %q: %s", refused, html)
		}
	}
	for _, text := range append(texts, `<meta name="robots" content="noindex">`) {
		if !strings.Contains(html, text) {
			e.t.Errorf("the page lacks %q: %s", text, html)
		}
	}
	return e
}

func TestPreview(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		node.follows = true
		s := newServer(t, node)
		created := time.Date(1999, 5, 28, 20, 26, 40, 0, time.UTC).UnixMilli()

		for name, row := range map[string]struct {
			link *pb.Link
			want []string
		}{
			"plain": {&pb.Link{Url: "https://a.example/x?a=1&b=2"},
				[]string{">a.example</h1>", ">https://a.example/x?a=1&amp;b=2</code>", `href="plain"`, base + "/plain", "28 May 1999, 20:26 UTC", `datetime="1999-05-28T20:26:40Z"`}},
			"an expiry": {&pb.Link{Url: "http://a.example", ExpiresAt: 1 << 45},
				[]string{"Expires</dt>", " 3084, "}},
			"limited visits": {&pb.Link{
				Url:       "http://a.example",
				MaxVisits: 3,
				Visits:    1,
			}, []string{"Only a visit shows", "Visits left</dt><dd>2<"}},
			"HTML in the URL": {&pb.Link{Url: `https://a.example/"><script>alert(1)</script>`},
				[]string{"&lt;script&gt;"}},
			"a host that looks like another": {&pb.Link{Url: "https://ExАmple.org/"}, []string{">xn--exmple-4nf.org</h1>"}},
			"text that is turned around": {&pb.Link{Url: "https://a.example/\u202egpj.exe\u200d"},
				[]string{"/%E2%80%AEgpj.exe%E2%80%8D<"}},
		} {
			row.link.CreatedAt = created
			row.link.Title = "Recipient"
			key := strings.ReplaceAll(name, " ", "-")
			node.add(linksByKey{key: row.link})
			visits := row.link.Visits
			for _, path := range []string{"/" + key + "+", "/" + key + "%2B"} {
				for _, accept := range []string{browser, "Accept: */*", "Accept: text/*;q=0.5", "X-None: x"} {
					send(t, s, "GET", path, "", accept).wantPage(200, row.want...).wantHeader("Location", "").wantHeader("X-Kgs-Age", "42")
				}
			}
			check.False(t, strings.Contains(send(t, s, "GET", "/"+key+"+", "").Body.String(), "Recipient"), "the preview shows the title")
			send(t, s, "HEAD", "/"+key+"+", "").wantStatus(200)
			wantNoVisit(t, s, node)
			check.Equal(t, node.stored(key).Visits, visits)
			send(t, s, "GET", "/"+key+"+", "", "Accept: application/json").wantProblem(406, "not_acceptable", "/v1/links/"+key)
			wantUnasked(t, node)
		}
	})
}

// wantNoVisit checks that the node was only asked for links, and that no visit was counted.
func wantNoVisit(t *testing.T, s *Server, node *testNode) {
	t.Helper()
	wantOnlyCalls(t, node, "Link")

	node.countVisits(s)
	visits, err := node.Node.SumVisits(t.Context(), cluster.Linearizable, "", "")
	check.NoError(t, err)
	check.Equal(t, visits.GetVisits(), 0)
}

// Links that do not redirect have no preview, and a QR code only if they are scheduled. Browsers get a page with the
// reason and the same status.
func TestLinksThatDoNotRedirect(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		past, future := yesterday(), int64(1<<45)

		for name, row := range map[string]struct {
			link       *pb.Link
			status     int
			code, text string
		}{
			"unknown": {nil, 404, "link_not_found", "mistyped"},
			"not yet": {&pb.Link{NotBefore: future}, 404, "link_not_yet", "Try again later"},
			"expired": {&pb.Link{ExpiresAt: past}, 410, "link_expired", "for a new one"},
			"used up": {&pb.Link{MaxVisits: 2, Visits: 2}, 410, "link_used_up", "limited number of times"},
		} {
			key := strings.ReplaceAll(name, " ", "-")
			if row.link != nil {
				row.link.Url = "https://a.example/"
				node.add(linksByKey{key: row.link})
			}

			for _, suffix := range []string{"", "+", "/qr"} {
				path := "/" + key + suffix
				if name == "not yet" && suffix == "/qr" {
					send(t, s, "GET", path, "").wantStatus(200).wantHeader("Content-Type", "image/png")
					continue
				}
				for _, accept := range []string{"Accept: */*", "Accept: text/plain, */*", "X-None: x"} {
					send(t, s, "GET", path, "", accept).wantProblem(row.status, row.code)
				}
				send(t, s, "GET", path, "", browser).wantPage(row.status, row.text)
				send(t, s, "HEAD", path, "", browser).wantStatus(row.status)
			}
		}
		wantNoVisit(t, s, node)
	})
}

func TestProblemsForBrowsers(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for path, status := range map[string]int{
			"/wp-login.php": 404, "/a/b": 404, "/ab": 404, "/%3Cscript%3Ealert(1)%3C%2Fscript%3E": 404, "/CALL-0800-1234-NOW!": 404, "/abc/qr?size=%3Cscript%3E": 400,
		} {
			send(t, s, "GET", path, "", browser).wantPage(status).wantNoText("alert(1)", "0800")
		}
		send(t, s, "GET", "/abc/qr?size=1", "", browser).wantPage(400, "want 64 to 2048")
		send(t, s, "POST", "/abc", "", browser).wantPage(404)
		send(t, s, "POST", "/abc+", "", browser).wantPage(405)
		for _, path := range []string{"/v1/links/abc", "/v1/nope", "/ui/nope"} { // always problems in JSON
			send(t, s, "GET", path, "", browser).wantStatus(404).wantHeader("Content-Type", "application/problem+json")
		}
		node.err = cluster.ErrNoLeader
		send(t, s, "GET", "/abc", "", browser).wantPage(503, cluster.ErrNoLeader.Error()+"</p>").wantHeader("Retry-After", "1")
	})
}

func TestRobots(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		send(t, newServer(t, node), "GET", "/robots.txt", "", browser).wantStatus(200).wantHeader("Content-Type", "text/plain; charset=utf-8").
			wantBody("User-agent: *\nDisallow: /v1/\nDisallow: /rest/\nDisallow: /ui/\n")
		wantUnasked(t, node)
	})
}

// What does not count as a visit tells strangers neither target nor title of a link with limited visits.
func TestLimitedVisitsHideTheTarget(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"once": {
			Url:       "https://secret.example/",
			Title:     "Secret",
			MaxVisits: 1,
		}, "often": {Url: "https://a.example/"}})
		s := guardedServer(t, node)
		reader := node.tokenFor(pb.Role_READ)
		for _, path := range []string{"/once+", "/once/qr?format=svg"} {
			if e := send(t, s, "GET", path, "").wantStatus(200); strings.Contains(strings.ToLower(e.Body.String()), "secret") {
				t.Errorf("%s: got %s, want neither target nor title", path, e.Body)
			}
		}
		for _, header := range []string{"X-None: x", "X-Api-Key: guessed"} {
			send(t, s, "HEAD", "/once", "", header).wantStatus(302).wantHeader("Location", "")
		}
		send(t, s, "HEAD", "/once", "", "X-Api-Key: "+reader).wantStatus(302).wantHeader("Location", "https://secret.example/")
		send(t, s, "HEAD", "/often", "").wantStatus(302).wantHeader("Location", "https://a.example/")
		send(t, s, "GET", "/once", "").wantStatus(302).wantHeader("Location", "https://secret.example/")
	})
}
