package httpapi

import (
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// HAProxy probes with OPTIONS, and takes any 2xx for healthy.
func TestOptionsProbesLikeGet(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const page = "https://app.example.org"
		probes := []string{"/", "/readyz", "/readyz/redirects", "/health", "/healthz", "/rest/health", "/rest/v2/health", "/go/readyz"}

		for _, origins := range [][]string{nil, {page}} {
			node := newNode(t)
			s := serverWith(t, Config{Service: node, Auth: true, CORSOrigins: origins, BaseURL: "https://s.example/go"})
			options := func(path string, headers ...string) exchange {
				return sendRequest(t, s, httptest.NewRequest("OPTIONS", path, nil), headers...)
			}

			for _, path := range probes {
				options(path).wantStatus(200)
			}

			node.checks = []cluster.Check{{Name: "caught-up", Starting: true}}
			for _, path := range probes {
				options(path).wantStatus(503)
			}
			options("/livez").wantStatus(200)
			options("/v1/links").wantStatus(204)
			options("/readyz", "Origin: "+page, "Access-Control-Request-Method: GET").wantStatus(204)
		}
	})
}

// Behind a load balancer for TCP, a client that keeps its connection would retry at the same node.
func TestANodeThatIsNotReadyClosesAfterARefusal(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := failingNode(t, cluster.ErrBusy)
		s := serverWith(t, Config{Service: node})
		send(t, s, "POST", "/v1/keys", "").wantProblem(503, "busy").wantHeader("Connection", "")

		node.checks = []cluster.Check{{Name: "disk"}}
		node.err = cluster.ErrDiskFull
		send(t, s, "POST", "/v1/keys", "").wantProblem(503, "disk_full").wantHeader("Connection", "close")
		send(t, s, "GET", "/v1/links/abcdef", "").wantProblem(503, "disk_full").wantHeader("Connection", "close")
	})
}
