package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// wantShlink expects a problem with one of Shlink's types, or one of ours.
func (e exchange) wantShlink(status int, kind string, elements ...string) exchange {
	e.t.Helper()
	e.wantStatus(status).wantHeader("Content-Type", "application/problem+json")
	var p problem.Body
	if err := json.Unmarshal(e.Body.Bytes(), &p); err != nil {
		e.t.Fatal(err)
	}
	if !strings.HasPrefix(kind, "urn:") {
		kind = "https://shlink.io/api/error/" + kind
	}
	if p.Type != kind ||
		p.Status != status ||
		p.Title == "" ||
		p.Detail == "" ||
		p.Code == "" ||
		!slices.Equal(p.InvalidElements, elements) {
		e.t.Errorf("%s, want %s %v", e.Body, kind, elements)
	}
	return e
}

const shortURLOfNew = `{"shortCode":"g00000","shortUrl":"https://kgs.example/g00000","longUrl":"https://a.example/","dateCreated":"2026-03-04T05:06:07+00:00",` +
	`"visitsSummary":{"total":0,"nonBots":0,"bots":0},"tags":[],"meta":{"validSince":null,"validUntil":null,"maxVisits":null},` +
	`"domain":null,"title":null,"crawlable":true,"forwardQuery":true,"hasRedirectRules":false}`

func TestCreateShortURL(t *testing.T) {
	node := &fakenode.Node{Idempotent: true}
	s := newServer(t, node)
	body := `{"longUrl":"https://a.example/"}`
	send(t, s, "POST", "/rest/v3/short-urls", body, "Idempotency-Key: k").wantStatus(200).wantHeader("X-Kgs-Index", "11").wantBody(shortURLOfNew + "\n")
	send(t, s, "POST", "/rest/v3/short-urls", body, "Idempotency-Key: k").wantHeader("Idempotent-Replay", "true").wantBody(shortURLOfNew + "\n")
	node.Asked()
	send(t, s, "POST", "/rest/v3/short-urls", `{"longUrl":"https://a.example/?x","customSlug":"my-slug","title":"T","tags":["b","a","b"],`+
		`"validSince":"2026-01-01T00:00:00+01:00","validUntil":"2030-01-01T00:00:00Z","maxVisits":3,"findIfExists":true,`+
		`"crawlable":true,"forwardQuery":false,"domain":"kgs.example"}`).wantStatus(200)
	create := node.Asked()[0].(fakenode.Call).Args[0].([]cluster.CreateRequest)[0].Create
	l := create.Link
	if create.Alias != "my-slug" ||
		!create.FindIfExists ||
		l.Title != "T" ||
		!slices.Equal(l.Tags, []string{"b", "a"}) ||
		l.MaxVisits != 3 ||
		l.NotBefore != time.Date(2025, 12, 31, 23, 0, 0, 0, time.UTC).UnixMilli() ||
		l.ExpiresAt != time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() {
		t.Errorf("asked for %v", create)
	}
	send(t, s, "GET", "/rest/v3/short-urls/my-slug?domain=DEFAULT", "").wantStatus(200).wantBody(`{"shortCode":"my-slug","shortUrl":"https://kgs.example/my-slug",` +
		`"longUrl":"https://a.example/?x","dateCreated":"2026-03-04T05:06:07+00:00","visitsSummary":{"total":0,"nonBots":0,"bots":0},"tags":["a","b"],` +
		`"meta":{"validSince":"2025-12-31T23:00:00+00:00","validUntil":"2030-01-01T00:00:00+00:00","maxVisits":3},` +
		`"domain":null,"title":"T","crawlable":true,"forwardQuery":false,"hasRedirectRules":false}` + "\n")
	send(t, s, "POST", "/rest/v3/short-urls", `{"longUrl":"https://a.example/","customSlug":"my-slug"}`).wantShlink(400, "non-unique-slug")
	node.Err = fmt.Errorf("%w: expires_at is over", fsm.ErrLinkTimes)
	e := send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(400, "invalid-data", "validSince", "validUntil")
	if body := e.Body.String(); strings.Contains(body, "expires_at") || !strings.Contains(body, "validUntil is over") {
		t.Error(body)
	}
	node.Err = cluster.ErrNoLeader
	send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(503, "urn:kgs:problem:no_leader").wantHeader("Retry-After", "1")
}

// Errors name the field as the client knows it, and the node is not called.
func TestBadShortURLs(t *testing.T) {
	node := &fakenode.Node{Stored: map[string]*pb.Link{"abc": {Url: "https://a.example/"}}}
	s := newServer(t, node)
	with := func(member string) string { return `{"longUrl":"https://a.example/",` + member + `}` }
	for _, row := range []struct{ body, element, patch string }{
		{`{}`, "longUrl", "ok"},
		{`{"longUrl":null}`, "longUrl", "ok"},
		{`{"longUrl":"ftp://a.example/"}`, "longUrl", ""},
		{`{"longUrl":7}`, "longUrl", ""},
		{`{"longUrl":"https://kgs.example/x"}`, "longUrl", ""},
		{with(`"customSlug":"a:b"`), "customSlug", "ok"},
		{with(`"customSlug":"Rest"`), "customSlug", "ok"},
		{with(`"pathPrefix":"p"`), "pathPrefix", "ok"},
		{with(`"title":["a"]`), "title", ""},
		{with(`"tags":"a"`), "tags", ""},
		{with(`"tags":["a",null]`), "tags", ""},
		{with(`"validUntil":"tomorrow"`), "validUntil", ""},
		{with(`"validUntil":1`), "validUntil", ""},
		{with(`"maxVisits":-1`), "maxVisits", ""},
		{with(`"maxVisits":1.5`), "maxVisits", ""},
		{with(`"maxVisits":"three"`), "maxVisits", ""},
		{with(`"crawlable":"no"`), "crawlable", ""},
		{with(`"forwardQuery":2`), "forwardQuery", ""},
		{with(`"forwardQuery":true`), "ok", ""},
		{with(`"domain":"other.example"`), "domain", "ok"},
		{with(`"shortCodeLength":"short"`), "shortCodeLength", "ok"},
		{with(`"tags":null,"maxVisits":null`), "ok", ""},
	} {
		for method, path := range map[string]string{"POST": "/rest/v3/short-urls", "PATCH": "/rest/v3/short-urls/abc"} {
			t.Run(method+" "+row.body, func(t *testing.T) {
				element := row.element
				if method == "PATCH" && row.patch != "" {
					element = row.patch
				}
				node.Asked()
				if e := ask(t, s, method, path, row.body); element == "ok" {
					e.wantStatus(200)
				} else {
					e.wantShlink(400, "invalid-data", element)
					wantUnasked(t, node)
				}
			})
		}
	}
	node.Asked()
	for _, body := range []string{``, `[1]`, `{"longUrl"`, `7`, `{"longUrl":"https://a.example/"}}`, `{"longUrl":"\ud800"}`, "{\"longUrl\":\"\xff\"}"} {
		send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(400, "invalid-data")
	}
	for _, form := range []string{"longUrl=%", "longUrl=%ff", "title=a"} {
		ask(t, s, "POST", "/rest/v3/short-urls", form, "Content-Type: "+request.FormType).wantStatus(400)
	}
	send(t, s, "POST", "/rest/v3/short-urls", `{}`, "Content-Type: text/csv").wantShlink(415, "urn:kgs:problem:unsupported_media_type")
	wantUnasked(t, node)
}

func TestUpdateAndDeleteShortURL(t *testing.T) {
	node := &fakenode.Node{
		Stored:  map[string]*pb.Link{"abc": {Url: "https://a.example/", CreatedAt: fakenode.Now.UnixMilli()}},
		Visited: map[string]*pb.Visits{"abc": {Visits: 5, Bots: 2}},
	}
	s := newServer(t, node)
	e := send(t, s, "PATCH", "/rest/v3/short-urls/abc", `{"longUrl":"https://b.example/","title":null,"validSince":null,"validUntil":null,"maxVisits":null,"tags":["t"]}`)
	e.wantStatus(200).wantHeader("X-Kgs-Index", "12")
	if !strings.Contains(e.Body.String(), `"visitsSummary":{"total":5,"nonBots":3,"bots":2}`) {
		t.Error(e.Body)
	}
	u := node.Asked()[0].(fakenode.Call).Args[0].(*pb.UpdateLink)
	if *u.Url != "https://b.example/" ||
		*u.Title != "" ||
		*u.NotBefore != 0 ||
		*u.ExpiresAt != 0 ||
		*u.MaxVisits != 0 ||
		!u.SetTags ||
		u.Redirect != nil {
		t.Errorf("asked for %v", u)
	}
	send(t, s, "PATCH", "/rest/v3/short-urls/abc", `{"crawlable":true}`).wantStatus(200) // already true
	if call := node.Asked()[0].(fakenode.Call); call.Method != "Link" {
		t.Errorf("asked for %v", call)
	}
	send(t, s, "GET", "/rest/v3/short-urls/abc/redirect-rules", "").wantStatus(200).wantBody(`{"defaultLongUrl":"https://b.example/","redirectRules":[]}` + "\n")
	node.Asked()
	for _, method := range []string{"GET", "PATCH", "DELETE"} {
		send(t, s, method, "/rest/v3/short-urls/abc?domain=other.example", `{}`).wantShlink(400, "invalid-data", "domain")
		send(t, s, method, "/rest/v3/short-urls/.ab", `{"title":"x"}`).wantShlink(404, "short-url-not-found")
	}
	wantUnasked(t, node)
	send(t, s, "DELETE", "/rest/v3/short-urls/abc?domain=kgs.example", "").wantStatus(204).wantBody("")
	for _, method := range []string{"GET", "PATCH", "DELETE"} {
		send(t, s, method, "/rest/v3/short-urls/abc", `{"title":"x"}`).wantShlink(404, "short-url-not-found")
	}
	node.Err = fsm.ErrLinkExpired
	send(t, s, "GET", "/rest/v3/short-urls/abc", "").wantShlink(404, "short-url-not-found")
}

func TestShlinkTokens(t *testing.T) {
	s := guardedServer(t, &fakenode.Node{Name: "n1", Roles: map[string]pb.Role{"r": pb.Role_READ, "w": pb.Role_WRITE}})
	body := `{"longUrl":"https://a.example/"}`
	send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(401, "missing-authentication")
	send(t, s, "POST", "/rest/v3/short-urls", body, "X-Api-Key: bad").wantShlink(401, "invalid-api-key").wantHeader("Www-Authenticate", "Bearer")
	send(t, s, "POST", "/rest/v3/short-urls", body, "X-Api-Key: r").wantShlink(403, "urn:kgs:problem:forbidden")
	send(t, s, "POST", "/rest/v3/short-urls", body, "X-Api-Key: w").wantStatus(200)
	send(t, s, "GET", "/rest/v3/mercure-info", "", "X-Api-Key: r").wantShlink(501, "mercure-not-configured")
	send(t, s, "GET", "/rest/v3/tags/a/visits", "", "X-Api-Key: r").wantShlink(501, "urn:kgs:problem:not_supported")
}

func TestShlinkHealthAndDomains(t *testing.T) {
	node := &fakenode.Node{}
	s := newServer(t, node)
	for _, path := range []string{"/rest/health", "/rest/v3/health"} {
		node.Checks = []cluster.Check{{Name: "leader", OK: true}}
		send(t, s, "GET", path, "").wantStatus(200).wantHeader("Content-Type", "application/health+json").wantBody(`{"status":"pass","version":"4.6.0"}` + "\n")
		node.Checks = append(node.Checks, cluster.Check{Name: "disk"})
		send(t, s, "GET", path, "").wantStatus(503).wantBody(`{"status":"fail","version":"4.6.0"}` + "\n")
	}
	const none = `{"baseUrlRedirect":null,"regular404Redirect":null,"invalidShortUrlRedirect":null}`
	send(t, s, "GET", "/rest/v3/domains", "").wantStatus(200).
		wantBody(`{"domains":{"data":[{"domain":"kgs.example","isDefault":true,"redirects":` + none + `}],"defaultRedirects":` + none + `}}` + "\n")
	for _, path := range []string{"/rest", "/rest/", "/rest/v4/short-urls", "/rest/v3/short-urls/abc/def", "/rest/v3/nope"} {
		if e := send(t, s, "GET", path, "", "Accept: text/html"); path == "/rest" {
			e.wantStatus(404)
		} else {
			e.wantShlink(404, "not-found")
		}
	}
	send(t, s, "DELETE", "/rest/v3/short-urls", "").wantShlink(405, "urn:kgs:problem:method_not_allowed")
}
