package httpapi

import (
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Other programs take characters next to a link for a part of it.
func TestCharactersAttachedToALink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{
			"abc": {Url: "https://a.example/"}, "abc_": {Url: "https://b.example/"}})
		s := newServer(t, node)
		visit := func(method, path string, headers ...string) exchange { // the document only has valid keys
			return sendRequest(t, s, httptest.NewRequest(method, path, nil), headers...)
		}
		for _, end := range []string{
			"/", ".", ",", ";", ":", "!", "?", ")", "]", "}", ">", "'", `"`, "*", "~", "|", "…", "”", "’", "»", "“", "`", "=", "-", "--", "//", "/.", "/).", `".`, ").",
			" ", "\u00a0", "\u200b", "\ufeff", "\u200e", "\u2060.", "\u00ad", "\ufffc", "\r\n", "\t", "\x00", "\xff", ")_", "**_", "%2E", "%E2%80%9D.", "%20", "&gt;", "&quot;.", `">here`, "<br", "。", "を見て", "）", "👍",
			"|label", "[1]", ")and", "—and", "\nRegards",
			"#part", "#/a/b", "?utm_source=x", "?next=https://b.example/c", ".#part",
		} {
			path := "/abc" + url.PathEscape(end)
			visit("GET", path).wantStatus(302).wantHeader("Location", "https://a.example/")
			visit("HEAD", path+"?q=1").wantStatus(302).wantHeader("Location", "https://a.example/")
		}
		for _, path := range []string{"/abc/", "/abc/.", "/abc//", "/abc](https://kgs.example/abc)", "/abc%3C/a%3E", "/abc%23/a/b", "/abc/%3Fq=1", "/abc%3Fnext=/a/b", "/abc%3Cbr/%3E", "/ab%C2%ADc", "/ab%EF%BB%BFc", "/%E2%80%AAabc%E2%80%AC"} {
			visit("GET", path).wantStatus(302).wantHeader("Location", "https://a.example/")
		}
		for _, path := range []string{"/abc_", "/abc_.", "/abc_/"} { // the longest key wins
			visit("GET", path).wantStatus(302).wantHeader("Location", "https://b.example/")
		}
		for _, path := range []string{"/abc+", "/abc+.", "/abc+/", "/abc-+", "/abc%2B%E2%80%9D"} {
			visit("GET", path, browser).wantPage(200, "https://a.example/<")
		}
		visit("GET", "/abc+/", browser).wantPage(200, `href="../abc"`)
		visit("GET", "/abc/qr/").wantStatus(200).wantHeader("Content-Type", "image/png")
		for _, path := range []string{"/abc.d", "/abc%2541", "/abcü", "/abc.php", "/.abc", "/abc/d", "/.", "/..."} {
			visit("GET", path).wantStatus(404)
		}
	})
}

// An attached character costs no second miss, and an ordinary key no second lookup.
func TestMissesWithAttachedCharacters(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abcdef": {Url: "https://a.example/"}})
		s := serverWith(t, Config{Service: node, MissLimit: 1})
		for range 20 {
			from(t, s, "192.0.2.1", "GET", "/abcdef_").wantStatus(302)
		}
		node.asked()
		for _, path := range []string{"/abcdeg", "/abcdeg.", "/abcdeg/", "/abcdeg+"} {
			from(t, s, "192.0.2.1", "GET", path).wantStatus(404)
			if asked := node.asked(); len(asked) != 1 {
				t.Errorf("%s: the node got the calls %v, want one", path, asked)
			}
		}
		for range 6 {
			from(t, s, "192.0.2.1", "GET", "/abcdeg_").wantStatus(404)
		}
		for _, path := range []string{"/abcdeg.", "/abcdef.", "/abcdef_", "/abcdef/"} {
			from(t, s, "192.0.2.1", "GET", path).wantProblem(429, "too_many_requests")
		}
	})
}

// countMiss has the same condition as the limit.
func TestIconsAreNoMisses(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"favicon.png": {Url: "https://a.example/"}})
		s := serverWith(t, Config{Service: node, MissLimit: 1})

		for range 20 {
			for _, path := range []string{"/apple-touch-icon-120x120.png", "/apple-touch-icon-152x152-precomposed.png", "/favicon-32x32.png", "/site.webmanifest"} {
				from(t, s, "192.0.2.1", "GET", path).wantStatus(404)
			}
		}
		from(t, s, "192.0.2.1", "GET", "/favicon.png").wantStatus(302)

		for range 10 {
			from(t, s, "192.0.2.1", "GET", "/flyer.png").wantStatus(404)
		}
		from(t, s, "192.0.2.1", "GET", "/flyer.png").wantStatus(429)
	})
}
