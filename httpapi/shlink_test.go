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
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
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
		e.t.Errorf("%s: got %s, want %s with the invalid elements %v", e.request, e.Body, kind, elements)
	}
	return e
}

const shortURLOfNew = `{"shortCode":"%s","shortUrl":"https://kgs.example/%[1]s","longUrl":"https://a.example/","dateCreated":"2000-01-01T00:00:02+00:00",` +
	`"visitsSummary":{"total":0,"nonBots":0,"bots":0},"tags":[],"meta":{"validSince":null,"validUntil":null,"maxVisits":null},` +
	`"domain":null,"title":null,"crawlable":true,"forwardQuery":true,"hasRedirectRules":false}`

func TestCreateShortURL(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		body := `{"longUrl":"https://a.example/"}`
		first := send(t, s, "POST", "/rest/v3/short-urls", body, "Idempotency-Key: k").wantStatus(200).wantIndexOf(node)
		want := fmt.Sprintf(shortURLOfNew+"\n", first.member("shortCode"))
		first.wantBody(want)
		send(t, s, "POST", "/rest/v3/short-urls", body, "Idempotency-Key: k").wantHeader("Idempotent-Replay", "true").wantBody(want)
		node.asked()
		send(t, s, "POST", "/rest/v3/short-urls", `{"longUrl":"https://a.example/?x","customSlug":"my-slug","title":"T","tags":["b","a","b"],`+
			`"validSince":"2026-01-01T00:00:00+01:00","validUntil":"2030-01-01T00:00:00Z","maxVisits":3,"findIfExists":true,`+
			`"crawlable":true,"forwardQuery":false,"domain":"kgs.example"}`).wantStatus(200)
		if create := node.lastCreate(); !create.FindIfExists {
			t.Errorf("the node got %v, want find_if_exists", create)
		}
		wantLink(t, node.stored("my-slug"), &pb.Link{
			Url:       "https://a.example/?x",
			Title:     "T",
			Tags:      []string{"b", "a"},
			MaxVisits: 3,
			NotBefore: time.Date(2025, 12, 31, 23, 0, 0, 0, time.UTC).UnixMilli(),
			ExpiresAt: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(),
		})

		send(t, s, "GET", "/rest/v3/short-urls/my-slug?domain=DEFAULT", "").wantStatus(200).wantBody(`{"shortCode":"my-slug","shortUrl":"https://kgs.example/my-slug",` +
			`"longUrl":"https://a.example/?x","dateCreated":"2000-01-01T00:00:02+00:00","visitsSummary":{"total":0,"nonBots":0,"bots":0},"tags":["a","b"],` +
			`"meta":{"validSince":"2025-12-31T23:00:00+00:00","validUntil":"2030-01-01T00:00:00+00:00","maxVisits":3},` +
			`"domain":null,"title":"T","crawlable":true,"forwardQuery":false,"hasRedirectRules":false}` + "\n")
		send(t, s, "POST", "/rest/v3/short-urls", `{"longUrl":"https://a.example/","customSlug":"my-slug"}`).wantShlink(400, "non-unique-slug")
		node.err = fmt.Errorf("%w: expires_at is over", fsm.ErrLinkTimes)
		send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(400, "invalid-data", "validSince", "validUntil").
			wantText("validUntil is over").wantNoText("expires_at")
		node.err = cluster.ErrNoLeader
		send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(503, "urn:kgs:problem:no_leader").wantHeader("Retry-After", "1")
	})
}

// Errors name the field as the client knows it, and the node is not called, except about a domain.
func TestBadShortURLs(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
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
				element := row.element
				if method == "PATCH" && row.patch != "" {
					element = row.patch
				}

				links := node.counts().Links
				node.asked()
				e := ask(t, s, method, path, row.body)
				if element == "ok" {
					e.wantStatus(200)
					continue
				}

				e.wantShlink(400, "invalid-data", element)
				check.Equal(t, node.counts().Links, links)
				if element != "domain" { // only the log knows whether a domain exists
					wantOnlyCalls(t, node, "FindLinks") // an update may keep a stored target that points to kgs
				}
			}
		}
		node.asked()
		for _, body := range []string{``, `[1]`, `{"longUrl"`, `7`, `{"longUrl":"https://a.example/"}}`, `{"longUrl":"\ud800"}`, "{\"longUrl\":\"\xff\"}"} {
			send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(400, "invalid-data")
		}
		for _, form := range []string{"longUrl=%", "longUrl=%ff", "title=a"} {
			ask(t, s, "POST", "/rest/v3/short-urls", form, "Content-Type: "+request.FormType).wantStatus(400)
		}
		send(t, s, "POST", "/rest/v3/short-urls", `{}`, "Content-Type: text/csv").wantShlink(415, "urn:kgs:problem:unsupported_media_type")
		wantUnasked(t, node)
	})
}

func TestUpdateAndDeleteShortURL(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": limitedLink()})
		harness.MustVisit(t, node.Node, harness.VisitsOf("abc", 3), harness.BotVisitsOf("abc", 2))
		s := newServer(t, node)
		e := send(t, s, "PATCH", "/rest/v3/short-urls/abc", `{"longUrl":"https://b.example/","title":null,"validSince":null,"validUntil":null,"maxVisits":null,"tags":["t"]}`)
		e.wantStatus(200).wantIndexOf(node).wantText(`"visitsSummary":{"total":5,"nonBots":3,"bots":2}`)
		wantLink(t, node.stored("abc"), &pb.Link{Url: "https://b.example/", Tags: []string{"t"}})

		node.asked()
		send(t, s, "PATCH", "/rest/v3/short-urls/abc", `{"crawlable":true}`).wantStatus(200) // already true
		wantNoCall(t, node, "ChangeLinks")
		send(t, s, "GET", "/rest/v3/short-urls/abc/redirect-rules", "").wantStatus(200).wantBody(`{"defaultLongUrl":"https://b.example/","redirectRules":[]}` + "\n")
		send(t, s, "POST", "/rest/v3/short-urls/abc/redirect-rules",
			`{"redirectRules":[{"longUrl":"https://c.example/","conditions":[{"type":"language","matchValue":"und-DE"}]}]}`).
			wantShlink(400, "invalid-data", "redirectRules")
		node.asked()
		for _, method := range []string{"GET", "PATCH", "DELETE"} {
			send(t, s, method, "/rest/v3/short-urls/abc?domain=other.example", `{}`).wantShlink(400, "invalid-data", "domain")
			wantOnlyCalls(t, node, "Domains")
			send(t, s, method, "/rest/v3/short-urls/.ab", `{"title":"x"}`).wantShlink(404, "short-url-not-found")
			wantUnasked(t, node)
		}
		send(t, s, "DELETE", "/rest/v3/short-urls/abc?domain=kgs.example", "").wantStatus(204).wantBody("")
		for _, method := range []string{"GET", "PATCH", "DELETE"} {
			send(t, s, method, "/rest/v3/short-urls/abc", `{"title":"x"}`).wantShlink(404, "short-url-not-found")
		}
		node.err = fsm.ErrLinkExpired
		send(t, s, "GET", "/rest/v3/short-urls/abc", "").wantShlink(404, "short-url-not-found")
	})
}

func TestShlinkTokens(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := guardedServer(t, node)
		reader, writer := "X-Api-Key: "+node.tokenFor(pb.Role_READ), "X-Api-Key: "+node.tokenFor(pb.Role_WRITE)
		body := `{"longUrl":"https://a.example/"}`
		send(t, s, "POST", "/rest/v3/short-urls", body).wantShlink(401, "missing-authentication")
		send(t, s, "POST", "/rest/v3/short-urls", body, "X-Api-Key: bad").wantShlink(401, "invalid-api-key").wantHeader("Www-Authenticate", "Bearer")
		send(t, s, "POST", "/rest/v3/short-urls", body, reader).wantShlink(403, "urn:kgs:problem:forbidden")
		send(t, s, "POST", "/rest/v3/short-urls", body, writer).wantStatus(200)
		send(t, s, "GET", "/rest/v3/mercure-info", "", reader).wantShlink(501, "mercure-not-configured")
		send(t, s, "GET", "/rest/v3/tags/a/visits", "", reader).wantShlink(501, "urn:kgs:problem:not_supported")
	})
}

func TestShlinkHealthAndDomains(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, path := range []string{"/rest/health", "/rest/v3/health"} {
			send(t, s, "GET", path, "").wantStatus(200).wantHeader("Content-Type", "application/health+json").wantBody(`{"status":"pass","version":"4.6.0"}` + "\n")
			send(t, newServer(t, unreadyNode{node, cluster.Check{Name: "disk"}}), "GET", path, "").wantStatus(503).wantBody(`{"status":"fail","version":"4.6.0"}` + "\n")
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
	})
}
