package httpapi

import (
	"fmt"
	"testing"

	"golang.org/x/time/rate"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

const chat = "User-Agent: Mozilla/5.0 (Macintosh; Intel Mac OS X 10_11_1) AppleWebKit/601.2.4 (KHTML, like Gecko) Version/9.0.1 Safari/601.2.4 " +
	"facebookexternalhit/1.1 Facebot Twitterbot/1.0"

func TestAgents(t *testing.T) {
	const chrome = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36"
	for _, c := range []struct {
		header         string
		bot, uninvited bool
	}{
		{firefox[12:], false, false}, {chrome, false, false}, {chrome + " Edg/131.0.0.0", false, false},
		{"Mozilla/5.0 (Linux; Android 13; CUBOT X70) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36", false, false},
		{chat[12:], true, true}, {googlebot[12:], true, true}, {chrome + " bingbot/2.0", true, true},
		{"Mozilla/5.0 (Windows NT 6.1; WOW64) SkypeUriPreview Preview/0.5 skype-url-preview@microsoft.com", true, true},
		{"WhatsApp/2.23.20.0", true, true}, {"TelegramBot (like TwitterBot)", true, true}, {"Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)", true, true},
		{"kube-probe/1.31", true, true}, {"ELB-HealthChecker/2.0", true, true}, {"LinkedInBot/1.0 (compatible; Mozilla/5.0; Apache-HttpClient +http://www.linkedin.com)", true, true},
		{"Mozilla/5.0 (compatible; Bluesky Cardyb/1.1; +mailto:support@bsky.app)", true, true}, {"Mozilla/4.0 (compatible; ms-office; MSOffice 16)", true, true},
		{"python-requests/2.32.3 (ExampleBot/1.0)", true, true}, {"okhttp/4.12.0 Twitterbot/1.0", true, true},
		{"Mozilla/5.0 (compatible; MSIE 10.0; Windows NT 6.1; Trident/6.0)", false, false},
		// Somebody runs these to follow the link.
		{"curl/8.9.1", true, false}, {"Wget/1.21.3", true, false}, {"python-requests/2.32.3", true, false}, {"Go-http-client/1.1", true, false}, {"", true, false},
		{"Lynx/2.9.0 libwww-FM/2.14", true, false}, {"RestSharp/110.2.0.0", true, false}, {"PycURL/7.45.3 libcurl/8.9.1", true, false},
		{"Java/17.0.1", true, false}, {"node-fetch/1.0 (+https://github.com/bitinn/node-fetch)", true, false}, {"got (https://github.com/sindresorhus/got)", true, false},
		{"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) HeadlessChrome/131.0.0.0 Safari/537.36", true, false},
		{"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) HeadlessChrome/131.0.0.0 Safari/537.36 Googlebot/2.1", true, true},
	} {
		if got := new(agents).of(c.header, true); got.bot != c.bot || got.uninvited != c.uninvited {
			t.Errorf("%s: %+v", c.header, got)
		}
	}
}

// Neither a bot nor a browser that prefetches uses up a visit, or learns where the link leads.
func TestOnlyFollowingALinkUsesItUp(t *testing.T) {
	node := &fakenode.Node{Stored: map[string]*pb.Link{
		"once": {Url: "https://secret.example/", Title: "Secret", MaxVisits: 1, Redirect: 307}, "often": {Url: "https://a.example/", ExpiresAt: 1 << 45}}}
	s := newServer(t, node)
	for _, header := range []string{"Sec-Purpose: prefetch;prerender", "Purpose: prefetch", "X-Purpose: preview", "X-Moz: prefetch"} {
		send(t, s, "GET", "/once", "", firefox, header).wantProblem(403, "prefetch_refused").wantHeader("Location", "")
		send(t, s, "GET", "/often", "", firefox, header).wantStatus(302).wantHeader("Location", "https://a.example/")
	}
	for _, header := range []string{chat, googlebot} {
		send(t, s, "GET", "/once", "", header).wantPage(200, "Only a visit shows", "Visits left</dt><dd>1<").wantHeader("Location", "")
		send(t, s, "GET", "/often", "", header).wantStatus(302).wantHeader("Location", "https://a.example/")
	}
	s.visits.propose(t.Context())
	for key, want := range map[string]uint64{"once": 6, "often": 6} {
		if got := node.Visited[key]; got.GetVisits() != want || got.GetBots() != want || len(got.GetBrowsers()) > 0 {
			t.Errorf("visits of %s: %v", key, got)
		}
	}
	send(t, s, "POST", "/once", "", googlebot).wantStatus(307) // bots that follow links on their own only read
	send(t, s, "GET", "/once", "", firefox).wantProblem(410, "link_used_up")
	send(t, s, "GET", "/once", "", chat).wantProblem(410, "link_used_up")
}

// A person whose browser is mistaken for a bot gets the preview. Its button must lead to the target.
func TestPreviewLeadsToTheTarget(t *testing.T) {
	s := newServer(t, &fakenode.Node{Stored: map[string]*pb.Link{"once": {Url: "https://a.example/", MaxVisits: 1, ForwardQuery: true}}})
	const inApp = "User-Agent: Mozilla/5.0 (Linux; Android 14; wv) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36 WhatsApp/2.24"
	for _, path := range []string{"/once", "/once+"} {
		ask(t, s, "GET", path+"?a=%2f&b=2", "", inApp, "Sec-Fetch-Site: none", "Sec-Fetch-User: ?1").wantPage(200, `href="once?a=%2f&amp;b=2"`)
	}
	ask(t, s, "GET", "/once", "", inApp, "Sec-Fetch-Site: same-origin").wantStatus(200)
	ask(t, s, "GET", "/once?a=%2f&b=2", "", inApp, "Sec-Fetch-Site: same-origin", "Sec-Fetch-User: ?1").
		wantStatus(302).wantHeader("Location", "https://a.example/?a=%2f&b=2")
}

// A flood of new User-Agents skips the slow list of crawlers, except where a visit could be used up.
func TestSearchesAreLimited(t *testing.T) {
	a := agents{searches: rate.NewLimiter(0, 1)}
	for i := range 3 {
		if got := a.of(fmt.Sprint(firefox[12:], i), false); got.bot || got.browser != "Firefox" || len(a.known) != 1 {
			t.Errorf("%+v after %d searches", got, len(a.known))
		}
	}
	a.of(chat[12:], false)
	if !a.of(googlebot[12:], false).bot || !a.of(chat[12:], true).uninvited {
		t.Error("a bot was not recognized")
	}
}
