package httpapi

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestRedirect(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, row := range []struct {
			stored uint32
			status int
			cache  string
		}{
			{0, 302, "no-store"}, {302, 302, "no-store"}, {307, 307, "no-store"},
			{301, 301, "public, max-age=3600"}, {308, 308, "public, max-age=3600"},
		} {
			key := fmt.Sprint("aB3_-", row.stored)
			node.add(linksByKey{key: {Url: "https://a.example/%2F", Redirect: row.stored}})

			for _, method := range []string{"GET", "HEAD"} {
				node.follows = true
				send(t, s, method, "/"+key, "").wantStatus(row.status).wantBody("").
					wantHeader("Location", "https://a.example/%2F").wantHeader("Cache-Control", row.cache).wantHeader("X-Kgs-Age", "42")
				check.Equal(t, node.argsOf("Link")[0].(cluster.Level), cluster.Local)

				node.follows = false
				send(t, s, method, "/"+key, "").wantHeader("X-Kgs-Age", "")
				send(t, s, method, "/%61"+key[1:], "").wantStatus(row.status)
				send(t, s, method, "/"+key+"?utm=x", "").wantStatus(row.status)
				send(t, s, method, "/aB3_-8", "").wantStatus(404).wantHeader("Cache-Control", "no-store")
				send(t, s, method, "/%2561"+key[1:], "").wantStatus(404)
			}
		}

		send(t, s, "GET", "/aB3xZ9", "").wantProblem(404, "link_not_found")
		node.err = cluster.ErrNoLeader
		send(t, s, "GET", "/aB3xZ9", "").wantProblem(503, "no_leader")
	})
}

// Redirects with 307 and 308 keep the method and the body. With 301 and 302, clients may send a GET instead.
// A redirect changes nothing at the node, so it needs no token, a token in the request is meant for the
// target, and forms of other sites may use links.
func TestRedirectOfOtherMethods(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		for _, auth := range []bool{false, true} {
			node := nodeWith(t, linksByKey{
				"hook": {Url: "https://a.example/hook", Redirect: 307}, "moved": {Url: "https://b.example/", Redirect: 308},
				"four":  {Url: "https://c.example/", Redirect: 307, MaxVisits: 4},
				"found": {Url: "https://d.example/"}, "few": {Url: "https://e.example/", Redirect: 301, MaxVisits: 1},
			})
			s := serverWith(t, Config{Service: node, Auth: auth, BaseURL: base})
			headers := []string{"Authorization: Bearer kgs_Id345678_secret", "Sec-Fetch-Site: cross-site", "Origin: https://shop.example"}
			methods := []string{"POST", "PUT", "PATCH", "DELETE"}

			for _, method := range methods {
				send(t, s, method, "/hook?a=1", "a=1", headers...).wantStatus(307).wantHeader("Location", "https://a.example/hook")
				send(t, s, method, "/moved", "", headers...).wantStatus(308).wantHeader("Location", "https://b.example/")
				send(t, s, method, "/four", "", headers...).wantStatus(307)
				send(t, s, method, "/nope", "", headers...).wantProblem(404, "link_not_found")
				for _, path := range []string{"/found", "/few", "/few"} {
					send(t, s, method, path, "", headers...).wantProblem(405, "method_not_allowed", "307").wantHeader("Allow", "GET, HEAD")
				}
			}
			for _, method := range methods {
				send(t, s, method, "/four", "", headers...).wantProblem(410, "link_used_up")
			}

			// A refusal is not a visit.
			node.countVisits(s)
			check.Equal(t, node.stored("few").Visits, 0)
			check.Equal(t, node.visitsOf("found").GetVisits(), 0)
			check.Equal(t, node.visitsOf("hook").GetVisits(), 4)
			check.Equal(t, node.counts().Misses, 4)

			// The request has certainly not reached the target.
			node.err = context.DeadlineExceeded
			for _, method := range methods {
				send(t, s, method, "/hook", "", headers...).wantProblem(504, "timeout")
			}
		}
	})
}

// A link with forward_query appends the query of the request to its own. Other links, and requests without a
// query, redirect to the stored URL.
func TestRedirectForwardsQuery(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for i, c := range []struct{ url, query, want string }{
			{"https://a.example/p", "?utm=x&b=%20", "https://a.example/p?utm=x&b=%20"},
			{"https://a.example", "?a", "https://a.example?a"},
			{"https://a.example/?q=1", "?q=2&r=3", "https://a.example/?q=1&q=2&r=3"},
			{"https://a.example/?", "?q=2", "https://a.example/?q=2"},
			{"https://a.example/?q&", "?q=2", "https://a.example/?q&q=2"},
			{"https://a.example/?q=1#top?x", "?q=2", "https://a.example/?q=1&q=2#top?x"},
			{"https://a.example/#/spa", "?q=2", "https://a.example/?q=2#/spa"},
			{"https://a.example/%2F#", "?q", "https://a.example/%2F?q#"},
			{"https://a.example/?q=%C3%A9", "?é=%C3&<b>'\"", "https://a.example/?q=%C3%A9&%C3%A9=%C3&%3Cb%3E'%22"},
			{"https://a.example/", "?a=?&b=/", "https://a.example/?a=?&b=/"},
			{"https://a.example/p?q=1#f", "", "https://a.example/p?q=1#f"},
			{"https://a.example/p?q=1#f", "?", "https://a.example/p?q=1#f"},
		} {
			for forward, want := range map[bool]string{true: c.want, false: c.url} {
				key := fmt.Sprintf("link-%d-%t", i, forward)
				node.add(linksByKey{key: {Url: c.url, ForwardQuery: forward}})

				r := httptest.NewRequest("GET", "/"+key, nil)
				r.URL.RawQuery = strings.TrimPrefix(c.query, "?")
				sendRequest(t, s, r).wantStatus(302).wantHeader("Location", want)
				check.Equal(t, node.stored(key).Url, c.url)
			}
		}
	})
}

func TestPathsThatCannotBeKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for path, code := range map[string]string{
			"/Robots.txt": "link_not_found", "/docs/": "not_found",
			"/.a": "link_not_found", "/" + strings.Repeat("a", 65): "link_not_found",
			"/.ab+": "link_not_found", "/abc++": "link_not_found", "/+": "link_not_found", "/a%20b": "link_not_found", "/%00abc": "link_not_found", "/%FFabc": "link_not_found", "/%C3%BCabc": "link_not_found",
			"/.ab/qr": "link_not_found", "/abc+/qr": "link_not_found", "/abc/QR": "not_found", "/abc/qr/x": "not_found", "/robots.txt/x": "not_found", "/abc%2Fdef": "link_not_found", "/../etc/passwd": "not_found",
			"/v1/": "not_found", "/v1/nope": "not_found", "/v1/links/abc/stats/x": "not_found", "/v1/keys/abc/x": "not_found", "/v1": "not_found", "/livez/": "not_found", "/v2/links": "not_found", "/ui/nope": "not_found", "/ui/a/b": "not_found",
		} {
			send(t, s, "GET", path, "").wantProblem(404, code)
		}
		wantUnasked(t, node)
	})
}

func TestMethods(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, row := range []struct{ method, path, allow string }{
			{"DELETE", "/v1/keys", "POST"}, {"GET", "/v1/keys", "POST"}, {"PUT", "/v1/links", "GET"}, {"POST", "/v1/links/abc", "PATCH"},
			{"GET", "/v1/cluster/transfer", "POST"}, {"POST", "/v1/cluster", "GET"}, {"POST", "/livez", "GET"}, {"POST", "/", "GET"}, {"POST", "/aB3xZ9+", "GET"}, {"POST", "/aB3xZ9/qr", "GET"}, {"PUT", "/robots.txt", "GET"}, {"DELETE", "/ui/app.js", "GET"},
		} {
			e := send(t, s, row.method, row.path, "").wantProblem(405, "method_not_allowed")
			check.Contains(t, e.Header().Get("Allow"), row.allow)
		}
		for _, path := range []string{"/v1/nope", "/v1/nope/x", "/x/y"} {
			send(t, s, "POST", path, "").wantProblem(404, "not_found").wantHeader("Allow", "")
		}
		wantUnasked(t, node)
		for _, path := range []string{"/v1/cluster", "/v1/links", "/v1/keyspaces", "/livez", "/readyz", "/metrics"} {
			send(t, s, "HEAD", path, "").wantStatus(200)
		}
	})
}

func TestRedirectOfALimitedLink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		past, future := yesterday(), int64(1<<45)

		for name, row := range map[string]struct {
			link   *pb.Link
			status int
			code   string
		}{
			"expires":  {&pb.Link{ExpiresAt: future, Redirect: 301}, 301, ""},
			"expired":  {&pb.Link{ExpiresAt: past}, 410, "link_expired"},
			"begun":    {&pb.Link{NotBefore: past}, 302, ""},
			"not yet":  {&pb.Link{NotBefore: future}, 404, "link_not_yet"},
			"used up":  {&pb.Link{MaxVisits: 2, Visits: 2}, 410, "link_used_up"},
			"in vain":  {&pb.Link{MaxVisits: 2, ExpiresAt: past}, 410, "link_expired"},
			"one left": {&pb.Link{MaxVisits: 2, Visits: 1, Redirect: 308}, 308, ""},
		} {
			row.link.Url = "https://a.example/"
			key := strings.ReplaceAll(name, " ", "-")
			node.add(linksByKey{key: row.link})
			visits := row.link.Visits
			if e := send(t, s, "HEAD", "/"+key, "").wantStatus(row.status); row.status < 400 {
				e.wantHeader("Cache-Control", "no-store") // makes the browser ask again
			}
			check.Equal(t, node.stored(key).Visits, visits)

			e := send(t, s, "GET", "/"+key, "").wantStatus(row.status).wantHeader("Cache-Control", "no-store")
			if row.code != "" {
				e.wantProblem(row.status, row.code, key)
			} else if row.link.MaxVisits != 0 {
				send(t, s, "GET", "/"+key, "").wantProblem(410, "link_used_up")
			}
		}
	})
}

// "rest" may be an alias from before Shlink's API was added.
func TestRedirectOfRest(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"rest": {Url: "https://a.example/"}}))
		send(t, s, "GET", "/rest", "").wantStatus(302).wantHeader("Location", "https://a.example/")
		send(t, s, "GET", "/rest/", "").wantProblem(404, "not_found")
	})
}

func TestUnlockRest(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"rest": {Url: "https://a.example/", PasswordHash: sesameHash()}}))
		postAs(t, s, 1, "/rest/unlock", "password=sesame", asForm).wantStatus(303).wantHeader("Location", "https://a.example/")
		check.Contains(t, postAs(t, s, 1, "/rest/unlock", "password=wrong", asForm, "Accept: text/html").wantStatus(403).Body.String(), "<form")
	})
}

// However a key is spelled, responses and visits use the key of the link.
func TestLinkInEitherCase(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		send(t, s, "POST", "/v1/keyspaces", `{"name":"letters","alphabet":"lowercase","length":5,"case_insensitive":true}`).wantStatus(201)
		node.add(linksByKey{"abcde": {Url: "https://a.example/"}, "fghij": {Url: "https://b.example/", MaxVisits: 2}})

		for _, key := range []string{"abcde", "ABCDE", "aBcDe"} {
			send(t, s, "GET", "/"+key, "").wantStatus(302).wantHeader("Location", "https://a.example/")
			send(t, s, "GET", "/"+key+"+", "", "Accept: text/html").wantStatus(200).wantText("kgs.example/abcde").wantNoText("ABCDE")
			for _, target := range []string{"/v1/links/" + key, "/v1/links/" + key + "/stats", "/v1/keys/" + key + "?keyspace=letters"} {
				send(t, s, "GET", target, "").wantStatus(200).wantText(`{"key":"abcde"`)
			}
			send(t, s, "GET", "/rest/v3/short-urls/"+key, "").wantStatus(200).wantText(`{"shortCode":"abcde"`)
			send(t, s, "PATCH", "/v1/links/"+key, `{"title":"t"}`).wantStatus(200).wantText(`{"key":"abcde"`)
		}
		if a, b := send(t, s, "GET", "/abcde/qr", "").Body.String(), send(t, s, "GET", "/ABCDE/qr", "").wantStatus(200).Body.String(); a != b {
			t.Error("another QR code for another way to write it")
		}
		node.countVisits(s)
		check.Equal(t, node.visitsOf("abcde").GetVisits(), 3)
		send(t, s, "GET", "/FGHIJ", "").wantStatus(302)
		send(t, s, "GET", "/fghij", "").wantStatus(302)
		send(t, s, "GET", "/FghiJ", "").wantProblem(410, "link_used_up")
		send(t, s, "GET", "/ABCDEF", "").wantProblem(404, "link_not_found")
		send(t, s, "DELETE", "/v1/links/ABCDE", "").wantStatus(204)
		send(t, s, "GET", "/abcde", "").wantProblem(404, "link_not_found")
	})
}

// staleNode has an outdated copy of the link.
type staleNode struct {
	*testNode
	fresh    *pb.Link
	freshErr error
}

func (n *staleNode) Link(ctx context.Context, l cluster.Level, key string) (string, *pb.Link, error) {
	if l == cluster.Linearizable {
		return key, n.fresh, n.freshErr
	}
	return n.Node.Link(ctx, l, key)
}

func TestALimitIsLookedAtAgainBeforeItCounts(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		stale := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/", ExpiresAt: yesterday()}})
		for name, row := range map[string]struct {
			fresh  *pb.Link
			err    error
			status int
		}{
			"given more time": {&pb.Link{Url: "https://b.example/"}, nil, 302},
			"as it was":       {&pb.Link{Url: "https://b.example/", ExpiresAt: 1}, nil, 410},
			"deleted":         {nil, fsm.ErrLinkDeleted, 404},
			"no leader":       {nil, cluster.ErrNoLeader, 410},
		} {
			e := send(t, newServer(t, &staleNode{testNode: stale, fresh: row.fresh, freshErr: row.err}), "GET", "/abc", "")
			e.request += ", " + name
			e.wantStatus(row.status)
		}
	})
}
