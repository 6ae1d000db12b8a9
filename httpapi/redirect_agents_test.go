package httpapi

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const chat = "User-Agent: Mozilla/5.0 (Macintosh; Intel Mac OS X 10_11_1) AppleWebKit/601.2.4 (KHTML, like Gecko) Version/9.0.1 Safari/601.2.4 " +
	"facebookexternalhit/1.1 Facebot Twitterbot/1.0"

// Neither a bot nor a browser that prefetches uses up a visit, or learns where the link leads.
func TestOnlyFollowingALinkUsesItUp(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{
			"once": {
				Url:       "https://secret.example/",
				Title:     "Secret",
				MaxVisits: 1,
				Redirect:  307,
			}, "often": {Url: "https://a.example/", ExpiresAt: 1 << 45}})
		s := newServer(t, node)
		for _, header := range []string{"Sec-Purpose: prefetch;prerender", "Purpose: prefetch", "X-Purpose: preview", "X-Moz: prefetch"} {
			send(t, s, "GET", "/once", "", firefox, header).wantProblem(403, "prefetch_refused").wantHeader("Location", "")
			send(t, s, "GET", "/often", "", firefox, header).wantStatus(302).wantHeader("Location", "https://a.example/")
		}
		for _, header := range []string{chat, googlebot} {
			send(t, s, "GET", "/once", "", header).wantPage(200, "Only a visit shows", "Visits left</dt><dd>1<").wantHeader("Location", "")
			send(t, s, "GET", "/often", "", header).wantStatus(302).wantHeader("Location", "https://a.example/")
		}
		node.countVisits(s)
		for key, want := range map[string]uint64{"once": 6, "often": 6} {
			if got := node.visitsOf(key); got.GetVisits() != want || got.GetBots() != want || len(got.GetBrowsers()) > 0 {
				t.Errorf("the visits of %s are %v, want %d of bots and no browsers", key, got, want)
			}
		}
		send(t, s, "POST", "/once", "", googlebot).wantStatus(307) // bots that follow links on their own only read
		send(t, s, "GET", "/once", "", firefox).wantProblem(410, "link_used_up")
		send(t, s, "GET", "/once", "", chat).wantProblem(410, "link_used_up")
	})
}

// A person whose browser is mistaken for a bot gets the preview. Its button must lead to the target.
func TestPreviewLeadsToTheTarget(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"once": {
			Url:          "https://a.example/",
			MaxVisits:    1,
			ForwardQuery: true,
		}}))
		const inApp = "User-Agent: Mozilla/5.0 (Linux; Android 14; wv) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36 WhatsApp/2.24"
		for _, path := range []string{"/once", "/once+"} {
			ask(t, s, "GET", path+"?a=%2f&b=2", "", inApp).wantPage(200, `<form method="post" action="once/unlock?a=%2f&amp;b=2"`)
		}
		ask(t, s, "POST", "/once/unlock?a=%2f&b=2", "", inApp, buttonForm).wantStatus(303).wantHeader("Location", "https://a.example/?a=%2f&b=2")
	})
}

const buttonForm = "Content-Type: application/x-www-form-urlencoded"

// A mail scanner looks like a browser, but presses no button.
func TestOnlyTheButtonUsesUpAOneTimeLink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const target, html = "https://secret.example/", "Accept: text/html,*/*"
		node := nodeWith(t, linksByKey{
			"once":    {Url: target, MaxVisits: 1},
			"twice":   {Url: target, MaxVisits: 2},
			"java":    {Url: target, MaxVisits: 1},
			"program": {Url: target, MaxVisits: 1},
		})
		s := newServer(t, node)

		for _, agent := range []string{firefox, firefox, "User-Agent: Mozilla/5.0 (X11; Linux x86_64) HeadlessChrome/126.0.0.0"} {
			ask(t, s, "GET", "/once", "", agent, html, "Referer: https://mail.example/inbox").
				wantPage(200, `action="once/unlock"`, `name="referrer" type="hidden" value="https://mail.example/"`).
				wantHeader("Location", "").wantHeader("Cache-Control", "no-store")
		}
		ask(t, s, "POST", "/once/unlock", "referrer=https://mail.example/", firefox, buttonForm).wantStatus(303).wantHeader("Location", target)
		ask(t, s, "POST", "/once/unlock", "", firefox, buttonForm).wantStatus(410)
		ask(t, s, "GET", "/once", "", firefox, html).wantStatus(410)
		node.countVisits(s)
		check.Equal(t, node.visitsOf("once").GetVisits(), 1)

		// Other links and programs need no button.
		ask(t, s, "GET", "/twice", "", firefox, html).wantStatus(302)
		ask(t, s, "GET", "/twice", "", firefox, html).wantStatus(302)
		ask(t, s, "GET", "/java", "", "User-Agent: Java/21.0.2", html).wantStatus(302)
		ask(t, s, "GET", "/program", "", "User-Agent: shop/1.0", "Accept: */*").wantStatus(302)
	})
}
