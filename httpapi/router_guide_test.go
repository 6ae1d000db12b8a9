package httpapi

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestRefusalsSayWhatWouldWork(t *testing.T) {
	t.Parallel()
	const docs = "; /docs lists all routes"
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, nil))
		for _, tt := range []struct{ request, body, code, detail string }{
			{"POST /keys", "", "link_not_found", "keys; for the API, use POST /v1/keys"},
			{"GET /keys", "", "link_not_found", "keys; for the API, use POST /v1/keys"},
			{"GET /links/", "", "link_not_found", "links; for the API, use GET /v1/links"},
			{"POST /codes/redeem", "", "not_found", `"/codes/redeem"; for the API, use POST /v1/codes/redeem`},
			{"GET /links/abc/stats", "", "not_found", `"/links/abc/stats"; for the API, use GET /v1/links/{key}/stats`},
			{"POST /tokens/x", "", "not_found", `"/tokens/x"; for the API, use DELETE /v1/tokens/{id}`},
			{"PUT /links", "", "link_not_found", "links; for the API, use POST /v1/links or GET /v1/links"},
			{"POST /api/v1/keys", "", "not_found", `"/api/v1/keys"; for the API, use POST /v1/keys` + docs},
			{"GET /v2/cluster", "", "not_found", `"/v2/cluster"; for the API, use GET /v1/cluster` + docs},
			{"GET /v1/cluster/", "", "not_found", `"/v1/cluster/"; for the API, use GET /v1/cluster` + docs},
			{"POST /v1/key", "", "not_found", `"/v1/key"` + docs},
			{"GET /v1/links/abc/def", "", "not_found", `"/v1/links/abc/def"` + docs},
			{"GET /v1", "", "not_found", `"/v1"` + docs},

			// These are no guesses of a route.
			{"GET /abc123", "", "link_not_found", "abc123"},
			{"GET /abc/def", "", "not_found", `"/abc/def"`},
			{"GET /v1/links/keys", "", "link_not_found", "keys"},

			{"POST /v1/keys?count=3", "", "invalid_request", `unknown parameter "count": this route has no parameters; send any fields in the body`},
			{"POST /v1/links?url=x", "", "invalid_request", `unknown parameter "url": want domain; send any fields in the body`},
			{"GET /v1/cluster?n=1", "", "invalid_request", `unknown parameter "n": want consistency`},
			{"POST /v1/keys/return", `{"key":"x"}`, "invalid_request", `unknown field "key": want receipt, keys`},
		} {
			method, path, _ := strings.Cut(tt.request, " ")
			var got problem.Body
			check.NoError(t, json.Unmarshal(send(t, s, method, path, tt.body).Body.Bytes(), &got))
			if got.Code != tt.code || got.Detail != tt.detail {
				t.Errorf("%s: got %s %q, want %s %q", tt.request, got.Code, got.Detail, tt.code, tt.detail)
			}
		}

		for _, path := range []string{"/keys", "/links/abc", "/api/v1/keys"} {
			send(t, s, "GET", path, "", "Accept: text/html").wantStatus(404).wantNoText("/v1").wantNoText("/docs")
		}
	})
}

func TestAdviceHasThePathOfTheBaseURL(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: nodeWith(t, nil), BaseURL: "https://s.example/go"})
		send(t, s, "POST", "/go/keys", "").wantText("POST /go/v1/keys")
		send(t, s, "POST", "/go/v1/key", "").wantText("/go/docs")
	})
}
