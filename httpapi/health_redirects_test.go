package httpapi

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// A load balancer drops a node only while it is starting or stopping.
func TestRedirectsReady(t *testing.T) {
	node := &fakenode.Node{Checks: []cluster.Check{{Name: "caught-up", Starting: true}}}
	s := newServer(t, node)
	send(t, s, "GET", "/readyz/redirects", "").wantStatus(503).wantBody("starting")
	node.Checks = []cluster.Check{{Name: "leader", Detail: "no leader is known"}, {Name: "disk", Detail: "full"}, {Name: "caught-up"}}
	send(t, s, "GET", "/readyz", "").wantStatus(503)
	send(t, s, "GET", "/readyz/redirects", "").wantStatus(200).wantBody("ok")
	s.drain.Begin()
	send(t, s, "GET", "/readyz/redirects", "").wantStatus(503).wantBody("stopping")
}
