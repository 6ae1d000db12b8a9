package chaos

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestOnlyAfterAStallTheLackOfALeaderShowsAnAbsentLink(t *testing.T) {
	const target = "https://example.com/"
	fail := func(status int, code string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code": %q}`, code)
		}
	}
	var (
		stored    = func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"url": %q}`, target) }
		redirects = http.RedirectHandler(target, http.StatusFound).ServeHTTP
		absent    = fail(http.StatusNotFound, "link_not_found")
		noLeader  = fail(http.StatusServiceUnavailable, client.CodeNoLeader)
		timeout   = fail(http.StatusGatewayTimeout, client.CodeTimeout)
		broken    = fail(http.StatusInternalServerError, client.CodeInternal)
	)

	for name, test := range map[string]struct {
		api, redirect http.HandlerFunc
		hasStalled    bool
		want          string // "" is an absent link, which the oracle still judges
		fails         bool
	}{
		"a link":                    {api: stored, redirect: redirects, want: target},
		"no link":                   {api: absent, redirect: absent},
		"no leader after a stall":   {api: noLeader, redirect: noLeader, hasStalled: true},
		"a timeout after a stall":   {api: absent, redirect: timeout, hasStalled: true},
		"no leader without a stall": {api: absent, redirect: noLeader, fails: true},
		"a timeout without a stall": {api: timeout, redirect: absent, fails: true},
		"no leader for a link":      {api: stored, redirect: noLeader, hasStalled: true, fails: true},
		"an internal error":         {api: absent, redirect: broken, hasStalled: true, fails: true},
		"two different answers":     {api: stored, redirect: absent, hasStalled: true, fails: true},
	} {
		routes := http.NewServeMux()
		routes.Handle("/v1/links/abc", test.api)
		routes.Handle("/abc", test.redirect)
		node := httptest.NewServer(routes)
		got, err := readBoth(node.URL, "abc", func() bool { return test.hasStalled })
		node.Close()

		if got != test.want || (err != nil) != test.fails {
			t.Errorf("%s: got %q and the error %v; want %q, and an error: %v", name, got, err, test.want, test.fails)
		}
	}
}
