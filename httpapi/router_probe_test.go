package httpapi

import (
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// HAProxy probes with OPTIONS, and takes any 2xx for healthy.
func TestOptionsProbesLikeGet(t *testing.T) {
	t.Parallel()
	const page = "https://app.example.org"
	probes := []string{"/", "/readyz", "/readyz/redirects", "/health", "/healthz", "/rest/health", "/rest/v2/health", "/go/readyz"}

	for _, origins := range [][]string{nil, {page}} {
		node := &fakenode.Node{Name: "n1"}
		s := serverWith(t, Config{Service: node, Auth: true, CORSOrigins: origins, BaseURL: "https://s.example/go"})
		options := func(path string, headers ...string) exchange {
			return sendRequest(t, s, httptest.NewRequest("OPTIONS", path, nil), headers...)
		}

		for _, path := range probes {
			options(path).wantStatus(200)
		}

		node.Checks = []cluster.Check{{Name: "caught-up", Starting: true}}
		for _, path := range probes {
			options(path).wantStatus(503)
		}
		options("/livez").wantStatus(200)
		options("/v1/links").wantStatus(204)
		options("/readyz", "Origin: "+page, "Access-Control-Request-Method: GET").wantStatus(204)
	}
}

// Behind a load balancer for TCP, a client that keeps its connection would retry at the same node.
func TestANodeThatIsNotReadyClosesAfterARefusal(t *testing.T) {
	t.Parallel()
	node := &fakenode.Node{Name: "n1", Err: cluster.ErrBusy}
	s := serverWith(t, Config{Service: node})
	send(t, s, "POST", "/v1/keys", "").wantProblem(503, "busy").wantHeader("Connection", "")

	node.Checks = []cluster.Check{{Name: "disk"}}
	node.Err = cluster.ErrDiskFull
	send(t, s, "POST", "/v1/keys", "").wantProblem(503, "disk_full").wantHeader("Connection", "close")
	send(t, s, "GET", "/v1/links/abcdef", "").wantProblem(503, "disk_full").wantHeader("Connection", "close")
}
