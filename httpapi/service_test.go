package httpapi

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// wrapper has the methods of Service and no others.
type wrapper struct{ Service }

func TestALegacyService(t *testing.T) {
	s := adapt(wrapper{&fakenode.Node{Stored: map[string]*pb.Link{"mine": {Url: "https://a.example/"}}}})
	var found []string
	err := s.FindLinks(t.Context(), []string{"mine", "none"}, func(_ int, _ string, link *pb.Link) {
		found = append(found, link.GetUrl())
	})
	check.NoError(t, err)
	check.DeepEqual(t, found, []string{"https://a.example/", ""})
	if since := time.Since(s.Now()); since < 0 || since > time.Hour {
		t.Errorf("its clock is %s behind, want the time of this process", since)
	}
	_, err = s.SetClock(t.Context(), time.Now(), "")
	check.Error(t, err, "no replicated clock")
}

func TestALegacyServiceHasVisitsByDay(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		n.s = serverWith(t, Config{Service: wrapper{n.Node}})
		n.send("GET", "/v1/links/abc/visits", "").wantStatus(200)
		n.send("GET", "/v1/links/abc/visits?interval=hour", "").wantProblem(409, "upgrade_pending")
		n.send("POST", "/v1/links/batch?domain=go.example", `{"url":"https://a.example/"}`).wantProblem(404, "domain_not_found")
	})
}

// A program that implements only Service gets the features of the first release.
func TestALegacyServiceServesKeysLinksAndBackups(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/", Tags: []string{"x"}}})
		s := serverWith(t, Config{Service: wrapper{node}, BaseURL: base})

		taken := send(t, s, "POST", "/v1/keys", `{"count":2}`).wantKeys("default", 2)
		send(t, s, "POST", "/v1/keys/return", returnOf(taken.Receipt, taken.Keys[0])).wantStatus(200)
		send(t, s, "PATCH", "/v1/keyspaces/default", `{"grow":false}`).wantStatus(200)

		send(t, s, "POST", "/v1/links", `{"url":"https://b.example/","alias":"once","max_visits":1}`).wantStatus(201)
		send(t, s, "GET", "/once", "").wantStatus(302)
		send(t, s, "GET", "/once", "").wantProblem(410, "link_used_up")
		send(t, s, "GET", "/abc", "", firefox).wantHeader("Location", "https://a.example/")
		node.countVisits(s)
		send(t, s, "GET", "/v1/links/abc/stats", "").wantText(`"visits":1,"bots":0`)

		send(t, s, "GET", "/v1/links?tag=x&q=a.example", "").wantText(`"key":"abc"`).wantNoText("once")
		send(t, s, "GET", "/v1/links?order=newest", "").wantProblem(409, "upgrade_pending")

		file := send(t, s, "GET", snapshotPath, "").wantStatus(200).Body.String()
		send(t, s, "POST", bulkPath, `{"tag":"x"}`).wantText(`"count":1`)
		send(t, s, "GET", "/abc", "").wantStatus(404)
		send(t, s, "PUT", snapshotPath, file).wantStatus(200)
		send(t, s, "GET", "/abc", "").wantStatus(302)
	})
}

// privateWrapper forwards to a node that no exported field leads to.
type privateWrapper struct {
	privateService
	self Service
}

type privateService interface{ Service }

// composed takes only its links from the node.
type composed struct {
	KeyService
	LinkService
	ClusterService
	TokenService
	SnapshotService
	HealthService
}

func wrappersOf(node Service) map[string]Service {
	cyclic, other := &privateWrapper{privateService: node}, &fakenode.Node{Name: "n1"}
	cyclic.self = cyclic
	return map[string]Service{
		"struct":     wrapper{node},
		"pointer":    &wrapper{node},
		"twice":      wrapper{&struct{ wrapper }{wrapper{node}}},
		"unexported": privateWrapper{privateService: node},
		"cyclic":     cyclic,
		"composed":   composed{other, node, other, node, other, other},
	}
}

// The server is not set to require tokens, so only the node knows that it must.
func TestAWrappedNodeRequiresTokens(t *testing.T) {
	t.Parallel()
	specificationFor(t)
	for _, required := range []bool{true, false} {
		check.Bubble(t, func(t *testing.T) {
			token := make(chan string, 1)
			node := harness.Start(t, 1, func(c *cluster.Config) {
				if required {
					c.AdminToken = func(text, _ string) { token <- text }
				}
			}).Node("n1")
			var header []string
			if required {
				header = []string{"Authorization: Bearer " + <-token}
			}
			for name, service := range wrappersOf(node) {
				s := serverWith(t, Config{Service: service})
				for _, method := range []string{"GET", "POST"} {
					body := map[string]string{"POST": `{"url":"https://a.example/"}`}[method]
					if status := send(t, s, method, "/v1/links", body).Code; (status == 401) != required {
						t.Errorf("%s, tokens required: %v: %s without a token: got %d, want 401 exactly if they are required", name, required, method, status)
					}
					if e := send(t, s, method, "/v1/links", body, header...); e.Code >= 300 {
						t.Errorf("%s, tokens required: %v: %s: got %s, want success", name, required, method, e.Body)
					}
				}
			}
		})
	}
}

// undecidedNode cannot tell whether its cluster requires tokens.
type undecidedNode struct{ *fakenode.Node }

func (undecidedNode) TokensRequired(context.Context, bool) (bool, error) {
	return false, cluster.ErrNoLeader
}

func TestAWrappedNodeFailsClosed(t *testing.T) {
	node := undecidedNode{&fakenode.Node{Name: "n1"}}
	for _, service := range wrappersOf(node) {
		send(t, serverWith(t, Config{Service: service}), "GET", "/v1/links", "").wantProblem(503, "no_leader")
	}
	wantFakeUnasked(t, node.Node)
}

// A Service without a node inside needs no tokens, even if it leaves parts of itself nil.
func TestAnotherServiceNeedsNoTokens(t *testing.T) {
	fake := &fakenode.Node{Name: "n1", AuthErr: errors.New("no tokens here")}
	for _, service := range []Service{fake, wrapper{fake}, composed{
		KeyService:     fake,
		ClusterService: fake,
		LinkService:    (*cluster.Node)(nil),
	}} {
		send(t, serverWith(t, Config{Service: service}), "POST", "/v1/keys", "").wantStatus(201)
	}
}
