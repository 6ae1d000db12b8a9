package health

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
)

func serve(t *testing.T, node *fakenode.Node, drain *conns.Drain) *apitest.API {
	api := apitest.New(t, node)
	h := &Handler{Node: node, Drain: drain}
	api.Handle("GET /livez", Live)
	api.Handle("GET /readyz", h.Ready)
	api.Handle("GET /readyz/redirects", h.RedirectsReady)
	return api
}

func TestHealth(t *testing.T) {
	node := &fakenode.Node{Checks: []cluster.Check{{Name: "raft", OK: true}}}
	api := serve(t, node, conns.NewDrain())
	api.Send("GET", "/livez", "").WantStatus(200).WantBody("ok")
	api.Send("GET", "/readyz", "").WantStatus(200).WantBody("ok")
	api.Send("GET", "/readyz?verbose", "").WantStatus(200).WantBody("[+]raft ok\nok")
	node.Checks = append(node.Checks, cluster.Check{Name: "leader", Detail: "none for 3 s"})
	api.Send("GET", "/livez", "").WantStatus(200)
	api.Send("GET", "/readyz", "").WantStatus(503).WantBody("not ready")
	api.Send("GET", "/readyz?verbose", "").WantStatus(503).WantBody("[+]raft ok\n[-]leader none for 3 s\nnot ready")
	node.Checks = []cluster.Check{{Name: "clock", OK: true, Remark: "look"}}
	api.Send("GET", "/readyz?verbose", "").WantStatus(200).WantBody("[+]clock ok\n[!]clock look\nok")
}

func TestReadyNamesTheVoters(t *testing.T) {
	node := &fakenode.Node{VoterIDs: []string{"n1", "n2"}, Checks: []cluster.Check{{Name: "leader"}}}
	api := serve(t, node, conns.NewDrain())
	api.Send("GET", "/readyz", "").WantStatus(503).WantHeader("X-Kgs-Voters", "n1,n2")
}

func TestReadyMarksASplitBrain(t *testing.T) {
	node := &fakenode.Node{Checks: []cluster.Check{{Name: "leader"}}}
	api := serve(t, node, conns.NewDrain())
	api.Send("GET", "/readyz", "").WantHeader("X-Kgs-Other-Side", "")

	node.Checks[0].OtherSide = true
	api.Send("GET", "/readyz", "").WantHeader("X-Kgs-Other-Side", "true")
}

func TestReadyNamesACatchUp(t *testing.T) {
	node := &fakenode.Node{Checks: []cluster.Check{{Name: "cluster", CatchUp: "running"}, {Name: "leader"}}}
	serve(t, node, conns.NewDrain()).Send("GET", "/readyz", "").WantHeader("X-Kgs-Catch-Up", "running")
}

func TestReadyNamesClosedPorts(t *testing.T) {
	node := &fakenode.Node{Checks: []cluster.Check{{Name: "cluster", OK: true, ClosedPorts: "n2=9080"}}}
	serve(t, node, conns.NewDrain()).Send("GET", "/readyz", "").WantStatus(200).WantHeader("X-Kgs-Closed-Ports", "n2=9080")
}

// A load balancer drops a node only while it is starting or stopping, or if it cannot go on.
func TestRedirectsReady(t *testing.T) {
	node := &fakenode.Node{Checks: []cluster.Check{{Name: "caught-up", Starting: true}}}
	drain := conns.NewDrain()
	api := serve(t, node, drain)
	api.Send("GET", "/readyz/redirects", "").WantStatus(503).WantBody("starting")
	node.Checks = []cluster.Check{{Name: "leader", Detail: "no leader is known"}, {Name: "disk", Detail: "full"}, {Name: "caught-up"}}
	api.Send("GET", "/readyz", "").WantStatus(503)
	api.Send("GET", "/readyz/redirects", "").WantStatus(200).WantBody("ok")
	node.Checks = []cluster.Check{{Name: "node", Failed: true}}
	api.Send("GET", "/readyz/redirects", "").WantStatus(503).WantBody("stopping")
	node.Checks = nil
	drain.Begin()
	api.Send("GET", "/readyz/redirects", "").WantStatus(503).WantBody("stopping")
}
