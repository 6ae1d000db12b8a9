package httpapi

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestHostOfADeletedDomain(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		n.send("POST", "/v1/domains", `{"name":"typo.example"}`).wantStatus(201)
		n.send("PATCH", "/v1/domains/default", `{"unknown_key_url":"https://first.example/unknown"}`).wantStatus(200)
		n.send("DELETE", "/v1/links/abc?domain=go.example", "").wantStatus(204)
		n.send("DELETE", "/v1/domains/go.example", "").wantStatus(204)
		n.send("DELETE", "/v1/domains/typo.example", "").wantStatus(204)
		n.send("POST", "/v1/links", `{"alias":"later","url":"https://first.example/"}`).wantStatus(201)

		for _, path := range []string{"/abc", "/abc+", "/abc/qr.png", "/later", "/unknown"} {
			check.Equal(t, n.visit("GET", "GO.example.:8080", path).Code, 404)
		}
		check.Equal(t, n.visit("GET", "typo.example", "/abc").Header().Get("Location"), "https://first.example/")

		// An admin can give the host to the default domain.
		n.s = serverWith(t, Config{Service: n.Node, BaseURL: "https://go.example"})
		check.Equal(t, n.visit("GET", "go.example", "/abc").Header().Get("Location"), "https://first.example/")
	})
}
