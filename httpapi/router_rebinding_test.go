package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Under a foreign name at a loopback address, programs may read, but web pages may not.
func TestReadsUnderAForeignName(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080})
		s := newServer(t, newNode(t))
		for _, c := range []struct {
			client  string
			headers []string
			refused bool
		}{
			{"a page", []string{"User-Agent: Mozilla/5.0"}, true},
			{"a page with its own User-Agent", []string{"User-Agent: app", "Accept-Language: en"}, true},
			{"curl", []string{"User-Agent: curl/8"}, false},
			{"Node.js", []string{"User-Agent: node", "Accept-Language: *", "Sec-Fetch-Mode: cors"}, false},
		} {
			for _, path := range []string{"/v1/links", "/v1/cluster/snapshot", "/rest/v3/short-urls"} {
				r := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://other.example:8080"+path, nil)
				if e := sendRequest(t, s, r, c.headers...); (e.Code == http.StatusForbidden) != c.refused {
					t.Errorf("%s reads %s: got the status %d, want it refused: %t", c.client, path, e.Code, c.refused)
				}
			}
		}
	})
}
