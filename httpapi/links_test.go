package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestCreateLink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		e := send(t, s, "POST", "/v1/links", `{"url":"https://a.example/?a=1&b=<2>"}`).wantStatus(201)
		key := e.member("key")
		e.wantHeader("Location", base+"/"+key).wantIndexOf(node).
			wantHeader("Content-Type", "application/json").wantHeader("Idempotent-Replay", "").
			wantBody(`{"key":"` + key + `","short_url":"https://kgs.example/` + key + `","url":"https://a.example/?a=1&b=<2>",` +
				`"created_at":"` + startedAt + `","redirect":302,"alias":false}` + "\n")
		send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"my-Alias_1","redirect":301,"title":"T & <t>","tags":["b","a","b"]}`).
			wantStatus(201).
			wantBody(`{"key":"my-Alias_1","short_url":"https://kgs.example/my-Alias_1","url":"https://a.example/",` +
				`"created_at":"` + startedAt + `","redirect":301,"alias":true,"title":"T & <t>","tags":["b","a"]}` + "\n")

		send(t, s, "POST", "/v1/keyspaces", `{"name":"big","alphabet":"digits","length":12}`).wantStatus(201)
		taken := send(t, s, "POST", "/v1/keys", `{"keyspace":"big"}`).wantKeys("big", 1).Keys[0]
		send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","key":"`+taken+`","keyspace":"big"}`).wantStatus(201).
			wantText(`"key":"`+taken+`"`, `"alias":false`)
		check.Equal(t, node.lastCreate().Keyspace, "big")

		send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"my-Alias_1"}`).
			wantProblem(409, "alias_taken").wantIndexOf(node)
	})
}

// URLs are returned and redirected to byte for byte.
func TestURLBytesAreKept(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		for _, target := range []string{
			"HTTPS://A.Example:443/%7Euser/../x%2fy/./?q=a+b%20c&d=%E2%82%AC#Frag?x",
			"https://müller.example/日本語?é=ß#ü",
			"https://a.example/%",
			"https://a.example/%zz%GG?%",
			"https://a.example?x=<script>&y='\"`{}|^\\",
			"https://a.example/\U0001F600\uFFFD",
		} {
			quoted, err := json.Marshal(target)
			check.NoError(t, err)
			var link linkjson.Link
			e := send(t, s, "POST", "/v1/links", `{"url":`+string(quoted)+`}`).wantStatus(201)
			e.decode(&link)
			check.Equal(t, link.URL, target)
			checkLocation(t, target, send(t, s, "GET", "/"+link.Key, "").wantStatus(302).Header().Get("Location"))
		}
	})
}

func TestCreateLinkLimits(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		tags := func(n int) string {
			var all []string
			for i := range n {
				all = append(all, fmt.Sprintf("%q", fmt.Sprint("t", i)))
			}
			return "[" + strings.Join(all, ",") + "]"
		}
		with := func(member string) string { return `{"url":"https://a.example/",` + member + `}` }
		node := newNode(t)
		s := newServer(t, node)
		keys, receipt := node.take(2)
		for _, row := range []struct {
			body, code string // "": success
			detail     string
		}{
			{with(`"alias":"abc"`), "", ""},
			{with(`"alias":"` + strings.Repeat("a", 64) + `"`), "", ""},
			{with(`"alias":null,"key":null,"ttl":null`), "", ""},
			{with(`"alias":"1"`), "", ""},
			{with(`"alias":"a.b"`), "", ""},
			{with(`"alias":"1..-"`), "", ""},
			{with(`"alias":""`), "invalid_alias", "1 to 64"},
			{with(`"alias":"."`), "invalid_alias", ""},
			{with(`"alias":".."`), "invalid_alias", ""},
			{with(`"alias":".env"`), "invalid_alias", ""},
			{with(`"alias":"v1."`), "invalid_alias", ""},
			{with(`"alias":"v1"`), "invalid_alias", "reserved"},
			{with(`"alias":"Favicon.ico"`), "invalid_alias", "reserved"},
			{with(`"alias":"` + strings.Repeat("a", 65) + `"`), "invalid_alias", ""},
			{with(`"alias":"a/b"`), "invalid_alias", ""},
			{with(`"alias":"a b"`), "invalid_alias", ""},
			{with(`"alias":"äbc"`), "invalid_alias", ""},
			{with(`"alias":"readyz"`), "invalid_alias", "reserved"},
			{with(`"alias":"MetRics"`), "invalid_alias", "reserved"},
			{with(`"alias":"abc","key":"aB3xZ9"`), "invalid_request", "not both"},
			{with(`"key":"a/b"`), "not_in_keyspace", ""},
			{with(`"redirect":301`), "", ""},
			{with(`"redirect":302`), "", ""},
			{with(`"redirect":307`), "", ""},
			{with(`"redirect":308`), "", ""},
			{with(`"redirect":303`), "invalid_request", "redirect"},
			{with(`"redirect":0`), "invalid_request", "redirect"},
			{with(`"redirect":"301"`), "invalid_request", "redirect"},
			{with(`"title":"` + strings.Repeat("ü", linkjson.MaxTitle) + `"`), "", ""},
			{with(`"title":"` + strings.Repeat("ü", linkjson.MaxTitle+1) + `"`), "invalid_request", "title"},
			{with(`"title":"a\nb"`), "invalid_request", "title"},
			{with(`"title":"a\u0000b"`), "invalid_request", "title"},
			{with(`"tags":` + tags(16)), "", ""},
			{with(`"tags":` + tags(17)), "invalid_request", "tags"},
			{with(`"tags":["` + strings.Repeat("ü", 64) + `"]`), "", ""},
			{with(`"tags":["two words 👩‍🚀"]`), "", ""},
			{with(`"tags":["` + strings.Repeat("ü", 65) + `"]`), "invalid_request", "tag"},
			{with(`"tags":[""]`), "invalid_request", "tag"},
			{with(`"tags":["a\u0000"]`), "invalid_request", "tag"},
			{with(`"tags":["a\u0001"]`), "invalid_request", "tag"},
			{with(`"tags":"a"`), "invalid_request", "tags"},
			{with(`"tags":[1]`), "invalid_request", "tags"},
			{with(`"tags":[null]`), "invalid_request", "tags"},
			{with(`"expires_at":"2030-01-01T00:00:00Z","not_before":"2029-01-01T00:00:00.5+02:00","max_visits":1`), "", ""},
			{with(`"expires_at":""`), "", ""},
			{with(`"expires_at":"tomorrow"`), "invalid_request", "expires_at"},
			{with(`"expires_at":1893456000`), "invalid_request", "expires_at"},
			{with(`"expires_at":"1969-12-31T00:00:00Z"`), "invalid_request", "expires_at"},
			{with(`"not_before":"2030-01-01T12:00:00"`), "invalid_request", "not_before"},
			{with(`"ttl":"24h"`), "", ""},
			{with(`"ttl":"1 day"`), "invalid_request", "ttl"},
			{with(`"ttl":"0s"`), "invalid_request", "ttl"},
			{with(`"ttl":"-1h"`), "invalid_request", "ttl"},
			{with(`"ttl":"900000h"`), "invalid_request", "ttl"},
			{with(`"ttl":"24h","expires_at":"2030-01-01T00:00:00Z"`), "invalid_request", "not both"},
			{with(`"ttl":"24h","find_if_exists":true`), "invalid_request", "expires_at"},
			{with(`"max_visits":0`), "", ""},
			{with(`"max_visits":-1`), "invalid_request", "max_visits"},
			{with(`"max_visits":1000000001`), "invalid_request", "max_visits"},
			{with(`"max_visits":1.5`), "invalid_request", "max_visits"},
			{with(`"forward_query":true`), "", ""},
			{with(`"forward_query":"yes"`), "invalid_request", "forward_query"},
			{with(`"key":"` + keys[0] + `","receipt":"` + receipt + `"`), "", ""},
			{with(`"key":"` + keys[1] + `","receipt":"` + receipt + `=="`), "", ""},
			{with(`"key":"abcdef","receipt":"?"`), "invalid_receipt", ""},
			{with(`"key":"abcdef","receipt":""`), "invalid_receipt", ""},
			{with(`"receipt":"AWFi"`), "invalid_request", "key"},
			{`{"url":"https://new.example/","find_if_exists":true}`, "", ""},
			{with(`"find_if_exists":"yes"`), "invalid_request", "find_if_exists"},
			{with(`"nope":1`), "invalid_request", `"nope"`},
			{with(`"URL":"https://b.example/"`), "invalid_request", `"URL"`},
			{with(`"url":"https://b.example/"`), "invalid_request", "twice"},
			{`{"url":7}`, "invalid_request", `"url"`},
			{`{"url":"https://a.example/\ud800"}`, "invalid_request", "surrogate"},
			{`{"url":"https://a.example/\udc00\ud800"}`, "invalid_request", "surrogate"},
			{`{"url":"https://a.example/\ud83d\ude00\\ud800"}`, "", ""},
			{"{\"url\":\"https://a.example/\xff\"}", "invalid_request", "UTF-8"},
			{`{"url":"ftp://a.example/"}`, "invalid_url", ""},
			{`{"url":"https://kgs.example/x"}`, "invalid_url", "itself"},
			{`{"url":"https://user@a.example/"}`, "invalid_url", "user names"},
			{`{"url":""}`, "invalid_url", ""},
			{`{}`, "invalid_url", "missing"},
			{`{"url":null}`, "invalid_url", "missing"},
			{``, "invalid_request", "empty"},
			{`{"url":"https://a.example/"} {}`, "invalid_request", "after"},
			{`{"url":"https://a.example/"}x`, "invalid_request", "after"},
			{`{"url":"https://a.example/",}`, "invalid_request", ""},
			{`{"url" "https://a.example/"}`, "invalid_request", ""},
			{`{"url":"https://a.example/"`, "invalid_request", "incomplete"},
			{`[]`, "invalid_request", "object"},
			{`null`, "invalid_request", "object"},
			{`"x"`, "invalid_request", "object"},
			{`{x}`, "invalid_request", "invalid JSON"},
		} {
			node.asked()
			e := send(t, s, "POST", "/v1/links", row.body)
			if row.code == "" {
				e.wantStatus(201)
				continue
			}
			status := 400
			if row.code == "not_in_keyspace" {
				status = 404
			}

			e.wantProblem(status, row.code, row.detail)
			wantUnasked(t, node)
		}
	})
}

func TestLinkInAKeyspaceThatCannotExist(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s, long := newServer(t, node), strings.Repeat("a", fsm.MaxKeyspaceName+1)
		send(t, s, "POST", "/v1/links", `{"url":"https://a.example","key":"aB3xZ9","keyspace":"`+long+`"}`).wantProblem(404, "keyspace_not_found")
		wantUnasked(t, node)
	})
}

func TestShortURLWithoutBaseURL(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t)})
		send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"new"}`).wantHeader("Location", "http://node1.test:8080/new")
	})
}

func TestReplayHasTheSameBytes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		s := newServer(t, node)
		keys, receipt := node.take(2)

		for i, row := range []struct {
			method, path, body, other string
			status                    int
		}{
			{"POST", "/v1/links", `{"url":"https://a.example/"}`, `{"url":"https://b.example/"}`, 201},
			{"POST", "/v1/links", `{"url":"https://a.example/","alias":"abc"}`, `{"url":"https://a.example/","alias": "abc"}`, 409},
			{"POST", "/v1/keys", `{"count":3}`, `{"count":4}`, 201},
			{"POST", "/v1/keys", ``, `{}`, 201},
			{"POST", "/v1/keys/return", returnOf(receipt, keys[0]), returnOf(receipt, keys[1]), 200},
			{"PATCH", "/v1/links/abc", `{"url":"https://b.example/"}`, `{"url":"https://c.example/"}`, 200},
			{"DELETE", "/v1/links/abc", ``, "", 204},
		} {
			key := fmt.Sprint("Idempotency-Key: ", i)
			first := send(t, s, row.method, row.path, row.body, key).wantStatus(row.status).wantHeader("Idempotent-Replay", "")
			again := send(t, s, row.method, row.path, row.body, key).wantStatus(row.status).wantHeader("Idempotent-Replay", "true")
			again.wantBody(first.Body.String())
			if row.other != "" {
				send(t, s, row.method, row.path, row.other, key).wantProblem(422, "idempotency_mismatch")
			}
			send(t, s, row.method, row.path, row.body, key+" again").wantHeader("Idempotent-Replay", "")
		}
	})
}

func TestIdempotencyKeyLimits(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := failingNode(t, cluster.ErrNoLeader)
		s := newServer(t, node)
		for key, ok := range map[string]bool{
			"x": true, strings.Repeat("k", 128): true, "with space~!": true,
			"": false, strings.Repeat("k", 129): false, "a\tb": false, "ü": false, "a\x7f": false,
		} {
			for _, request := range [][3]string{
				{"POST", "/v1/keys", ""},
				{"POST", "/v1/links", `{"url":"https://a.example/"}`},
				{"POST", "/v1/links/batch", `{"url":"https://a.example/"}`},
				{"POST", "/v1/cluster/transfer", ""},
				{"DELETE", "/v1/cluster/nodes/n2", ""},
			} {
				// The node refuses everything, so its error shows that the key was accepted.
				e := send(t, s, request[0], request[1], request[2], "Idempotency-Key: "+key)
				if ok {
					e.wantProblem(503, "no_leader")
					node.asked()
				} else {
					e.wantProblem(400, "invalid_idempotency_key")
					wantUnasked(t, node)
				}
			}
		}
	})
}

func TestGetUpdateDeleteLink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/", Tags: []string{"x"}}})
		s := newServer(t, node)
		send(t, s, "GET", "/v1/links/abc", "").wantStatus(200)
		send(t, s, "GET", "/v1/links/abd", "").wantProblem(404, "link_not_found")
		node.asked()
		send(t, s, "GET", "/v1/links/.ab", "").wantProblem(404, "link_not_found")
		for _, body := range []string{`{}`, ``, `{"title":null}`, `{"alias":"new"}`, `{"redirect":200}`, `{"tags":[""]}`} {
			send(t, s, "PATCH", "/v1/links/abc", body).wantProblem(400, "invalid_request")
		}
		send(t, s, "PATCH", "/v1/links/abc", `{"url":"x"}`).wantProblem(400, "invalid_url")
		send(t, s, "PATCH", "/v1/links/abc", `{"ttl":"x"}`).wantProblem(400, "invalid_request", "ttl")
		wantUnasked(t, node)

		time.Sleep(time.Millisecond)
		send(t, s, "PATCH", "/v1/links/abc", `{"url":"https://b.example/","tags":[]}`).wantStatus(200).wantIndexOf(node).
			wantBody(`{"key":"abc","short_url":"https://kgs.example/abc","url":"https://b.example/","created_at":"` + startedAt + `",` +
				`"redirect":302,"alias":false,"updated_at":"2000-01-01T00:00:02.001Z","version":1}` + "\n")
		update := node.lastChange().Update
		check.DeepEqual(t, update, &pb.UpdateLink{Key: "abc", Url: new("https://b.example/"), SetTags: true})
		send(t, s, "DELETE", "/v1/links/abc", "").wantStatus(204).wantIndexOf(node).wantBody("")
		send(t, s, "DELETE", "/v1/links/abc", "").wantProblem(404, "link_not_found")
	})
}

func TestListLinks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{
			"a":      {Url: "https://example.org/"},
			"ab":     {Url: "https://other.org/", Tags: []string{"t"}},
			"abcdef": {Url: "https://example.org/", Tags: []string{"t"}},
			"b":      {Url: "https://example.org/", Tags: []string{"t"}},
		})
		s := newServer(t, node)
		send(t, s, "GET", "/v1/links?limit=1&tag=t&q=exa&consistency=local", "").wantStatus(200).
			wantBody(`{"links":[{"key":"abcdef","short_url":"https://kgs.example/abcdef","url":"https://example.org/",` +
				`"created_at":"` + startedAt + `","redirect":302,"alias":false,"tags":["t"]}],"next_cursor":"YWJjZGVm"}` + "\n")
		check.Equal(t, node.argsOf("List")[0].(cluster.Level), cluster.Local)

		send(t, s, "GET", "/v1/links?cursor=YWJjZGVm", "").wantStatus(200).wantText(`{"links":[{"key":"b",`, `"next_cursor":null}`)
		args := node.argsOf("List")
		check.Equal(t, args[0].(cluster.Level), cluster.Linearizable)
		check.Equal(t, args[1].(fsm.ListQuery).Limit, 100)

		send(t, s, "GET", "/v1/links?cursor=Yg", "").wantStatus(200).wantBody(`{"links":[],"next_cursor":null}` + "\n")
		node.asked()

		for _, query := range []string{"limit=0", "limit=1001", "limit=x", "limit=", "cursor=!", "tag=%00", "consistency=strong", "consistency=", "q=" + strings.Repeat("x", 257)} {
			send(t, s, "GET", "/v1/links?"+query, "").wantProblem(400, "invalid_request")
		}
		wantUnasked(t, node)
	})
}

func TestAnyClientStatesItsSchemeWithoutTrustedProxies(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t)})
		send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"new"}`, "X-Forwarded-Proto: https").wantHeader("Location", "https://node1.test:8080/new")
	})
}
