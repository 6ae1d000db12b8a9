package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A proxy that serves https://s.example/go may remove the path or pass it on.
func TestBaseURLWithAPath(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}, "link": {Url: "https://b.example/"}})
		bases := []string{"https://s.example/go", "https://s.example/link/", "https://s.example/r/ü"}
		for _, base := range orShort(bases, bases[2:]) {
			s := serverWith(t, Config{Service: node, BaseURL: base, OwnHosts: []string{"s.example", "n1.example"}})
			sent := func(method, path, body string, headers ...string) exchange {
				r := httptest.NewRequest(method, path, strings.NewReader(body))
				r.Host = "s.example"
				return sendRequest(t, s, r, headers...)
			}
			base = weburl.Location(strings.TrimRight(base, "/"))
			prefix := strings.TrimPrefix(base, "https://s.example")
			for _, at := range []string{"", prefix} {
				sent("GET", at+"/abc", "").wantStatus(302).wantHeader("Location", "https://a.example/")
				sent("GET", at+"/abc/", "").wantStatus(302)
				sent("GET", at+"/link", "").wantStatus(302).wantHeader("Location", "https://b.example/")
				sent("GET", at+"/abc+", "", browser).wantPage(200, `href="abc"`)
				sent("GET", at+"/abc/qr?size=64", "").wantStatus(200)
				sent("GET", at+"/ui", "").wantStatus(302).wantHeader("Location", "ui/")
				sent("GET", at+"/ui/app.js", "").wantStatus(200)
				sent("GET", at+"/", "", browser).wantStatus(302).wantHeader("Location", "ui/")
				sent("GET", at+"/v1/links/a%2Fb", "").wantProblem(404, "link_not_found")
				sent("POST", at+"/v1/links", `{"url":"https://a.example/"}`).wantStatus(201)
				if got := sent("GET", at+"/openapi.json", "").Body.String(); !strings.Contains(got, `"servers":[{"url":"/`) {
					t.Errorf("got %.300s, want a relative URL in servers", got)
				}
			}
			sent("GET", prefix+"x/abc", "").wantStatus(404)
			if prefix != "/link" {
				last := prefix[strings.LastIndexByte(prefix, '/')+1:]
				sent("GET", prefix+"?x", "", browser).wantStatus(302).wantHeader("Location", last+"/ui/")
			}
			created := sent("POST", "/v1/links", `{"url":"https://a.example/"}`)
			created.wantHeader("Location", base+"/"+created.member("key"))
			for url, status := range map[string]int{
				"https://s.example": 201, "https://s.example/": 201, "https://S.example/blog?x=/go/": 201, "http://s.example/gopher#/go/": 201, "https://s.example/%zz": 201, "http://n1.example/blog": 400,
				base: 400, base + "/abc": 400, base + "?x": 400, "http://s.example/x/.%2e" + prefix + "/abc": 400, "https://s.example/" + prefix + "/abc": 400,
			} {
				sent("POST", "/v1/links", `{"url":"`+url+`"}`).wantStatus(status)
			}
		}
	})
}

// Without a link of this key, /link is the page of https://s.example/link.
func TestBaseURLThatCouldBeALink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t), BaseURL: "https://s.example/link"})
		sendRequest(t, s, httptest.NewRequest("GET", "/link", nil), browser).wantStatus(302).wantHeader("Location", "link/ui/")
		send(t, s, "GET", "/links", "", browser).wantStatus(404)
	})
}

// Clients that reach a node directly can use the API, even if its paths begin like the base URL's.
func TestBaseURLThatBeginsLikeTheAPI(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		for _, prefix := range []string{"/v1", "/rest"} {
			s := serverWith(t, Config{Service: node, BaseURL: "https://s.example" + prefix})
			for _, at := range []string{"", prefix} {
				ask(t, s, "GET", at+"/abc", "").wantStatus(302)
				ask(t, s, "GET", at+"/v1/links/abc", "").wantStatus(200)
				ask(t, s, "GET", at+"/rest/v3/short-urls/abc", "").wantStatus(200)
			}
		}
	})
}
