package httpapi

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		node.checks = []cluster.Check{{Name: "raft", OK: true}}
		send(t, s, "GET", "/livez", "").wantStatus(200).wantBody("ok")
		send(t, s, "GET", "/readyz", "").wantStatus(200).wantBody("ok")
		send(t, s, "GET", "/readyz?verbose", "").wantStatus(200).wantBody("[+]raft ok\nok")
		node.checks = append(node.checks, cluster.Check{Name: "leader", Detail: "none for 3 s"})
		send(t, s, "GET", "/livez", "").wantStatus(200)
		send(t, s, "GET", "/readyz", "").wantStatus(503).wantBody("not ready")
		send(t, s, "GET", "/readyz?verbose", "").wantStatus(503).wantBody("[+]raft ok\n[-]leader none for 3 s\nnot ready")
		node.checks = []cluster.Check{{Name: "clock", OK: true, Remark: "look"}}
		send(t, s, "GET", "/readyz?verbose", "").wantStatus(200).wantBody("[+]clock ok\n[!]clock look\nok")
	})
}

func TestReadyNamesTheVoters(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		node.checks = []cluster.Check{{Name: "leader"}}
		send(t, s, "GET", "/readyz", "").wantStatus(503).wantHeader("X-Kgs-Voters", "n1")
	})
}

func TestReadyMarksASplitBrain(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		node.checks = []cluster.Check{{Name: "leader"}}
		send(t, s, "GET", "/readyz", "").wantHeader("X-Kgs-Other-Side", "")

		node.checks[0].OtherSide = true
		send(t, s, "GET", "/readyz", "").wantHeader("X-Kgs-Other-Side", "true")
	})
}

func TestReadyNamesACatchUp(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		node.checks = []cluster.Check{{Name: "cluster", CatchUp: "running"}, {Name: "leader"}}
		send(t, s, "GET", "/readyz", "").wantHeader("X-Kgs-Catch-Up", "running")
	})
}

func TestReadyNamesClosedPorts(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		node.checks = []cluster.Check{{Name: "cluster", OK: true, ClosedPorts: "n2=9080"}}
		send(t, s, "GET", "/readyz", "").wantStatus(200).wantHeader("X-Kgs-Closed-Ports", "n2=9080")
	})
}

// A load balancer drops a node only while it is starting or stopping, or if it cannot go on.
func TestRedirectsReady(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		node.checks = []cluster.Check{{Name: "caught-up", Starting: true}}
		send(t, s, "GET", "/readyz/redirects", "").wantStatus(503).wantBody("starting")
		node.checks = []cluster.Check{{Name: "leader", Detail: "no leader is known"}, {Name: "disk", Detail: "full"}, {Name: "caught-up"}}
		send(t, s, "GET", "/readyz", "").wantStatus(503)
		send(t, s, "GET", "/readyz/redirects", "").wantStatus(200).wantBody("ok")
		node.checks = []cluster.Check{{Name: "node", Failed: true}}
		send(t, s, "GET", "/readyz/redirects", "").wantStatus(503).wantBody("stopping")
		node.checks = nil
		s.drain.Begin()
		send(t, s, "GET", "/readyz/redirects", "").wantStatus(503).wantBody("stopping")
	})
}
