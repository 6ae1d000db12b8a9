package httpapi

import (
	"context"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestBatchOfChanges(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWithALink(t))
		lines := []struct{ text, code string }{
			{`{"key":"abc","url":"https://b.example/","if_version":0}`, ""},
			{`{"key":"abc","title":"late","if_version":0}`, "link_changed"},
			{`{"key":"abc","url":"ftp://b.example/"}`, "invalid_url"},
			{`{"key":"abc","password":"secret"}`, "invalid_request"},
			{`{"key":"abc"}`, "invalid_request"},
			{`{"title":"t"}`, "invalid_request"},
			{``, "invalid_request"},
			{`{"key":"missing","title":"t"}`, "link_not_found"},
			{`{"key":"abc","domain":"other.example","title":"t"}`, "link_not_found"},
			{`{"key":"abc","title":"last"}`, ""},
		}
		var body string
		for _, l := range lines {
			body += l.text + "\n"
		}

		// The retry changes nothing again.
		for range 2 {
			got := outcomes(t, send(t, s, "POST", "/v1/links/batch/update", body, ndjson, "Idempotency-Key: k"))
			check.Equal(t, len(got), len(lines))
			for i, l := range lines {
				if got[i].Code != l.code {
					t.Errorf("%s: got the code %q, want %q", l.text, got[i].Code, l.code)
				}
			}
			send(t, s, "GET", "/v1/links/abc", "").wantText(`"url":"https://b.example/"`, `"title":"last"`, `"version":2`)
		}

		tooMany := strings.Repeat(`{"key":"abc","title":"t"}`+"\n", client.MaxBatchChanges+1)
		send(t, s, "POST", "/v1/links/batch/update", tooMany, ndjson).wantProblem(413, "body_too_large")
	})
}

func TestBatchOfChangesAsksTheLeaderOnceForStoredTargets(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		n := nodeWith(t, linksByKey{
			"abc":  {Url: "https://a.example/", Alias: true},
			"loop": {Url: "https://s.example/abc", Alias: true},
		})
		s := serverWith(t, Config{Service: n, BaseURL: "https://s.example"})
		reads := 0
		n.hook = func(_ context.Context, method string) {
			if method == "Link" || method == "FindLinks" {
				reads++
			}
		}

		var body string
		for _, key := range []string{"loop", "abc", "missing"} {
			body += `{"key":"` + key + `","url":"https://s.example/abc"}` + "\n"
		}
		got := outcomes(t, send(t, s, "POST", "/v1/links/batch/update", body, ndjson))
		check.DeepEqual(t, []string{got[0].Code, got[1].Code, got[2].Code}, []string{"", "invalid_url", "link_not_found"})
		check.Equal(t, reads, 1)
	})
}

func TestBatchOfChangesIsReplayedAfterItsDomainIsDeleted(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		post := func(key string) exchange {
			return send(t, n.s, "POST", "/v1/links/batch/update?domain=go.example", `{"key":"abc","title":"t"}`, "Idempotency-Key: "+key)
		}
		post("k").wantStatus(200)
		n.send("POST", "/v1/links/bulk/delete?domain=go.example", `{"all":true}`).wantStatus(200)
		n.send("DELETE", "/v1/domains/go.example", "").wantStatus(204)

		post("k").wantStatus(200).wantHeader("Idempotent-Replay", "true")
		post("other").wantProblem(404, "domain_not_found")
	})
}

func TestBatchShowsALimitedAmountOfDifferingLinks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const lines = 1200
		s := newServer(t, nodeWith(t, linksByKey{"abc": {Url: "https://a.example/" + strings.Repeat("p", 2000), Alias: true}}))
		body := strings.Repeat(`{"url":"https://b.example/","alias":"abc"}`+"\n", lines)

		for _, path := range []string{"/v1/links/batch", "/v1/links/batch/preview"} {
			answer := send(t, s, "POST", path, body, ndjson).wantStatus(200).Body.String()
			shown := strings.Count(answer, `"existing":{"key":"abc"`)
			check.Less(t, 1000, shown)
			check.Less(t, shown, lines)
		}
	})
}
