package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// Each change tells the node its owner. Admins can change everything.
func TestRequestsAreTheirBearers(t *testing.T) {
	node := &fakenode.Node{
		Name:     "n1",
		MaxLinks: 7,
		Roles:    map[string]pb.Role{"ann": pb.Role_WRITE, "root": pb.Role_ADMIN},
		Stored:   map[string]*pb.Link{"abc": {Url: "https://a.example/"}},
	}
	s := guardedServer(t, node)
	for token, as := range map[string]string{"ann": "ann", "root": ""} {
		with := "X-Api-Key: " + token
		asked := func(method, path, body string, headers ...string) fakenode.Call {
			t.Helper()
			node.Asked()
			e := send(t, s, method, path, body, append(headers, with)...)
			all := node.Asked()
			if e.Code >= 300 || len(all) != 1 {
				t.Fatalf("%s %s: %d %s, asked for %v", method, path, e.Code, e.Body, all)
			}
			return all[0].(fakenode.Call)
		}
		for _, call := range []fakenode.Call{
			asked("POST", "/v1/links", `{"url":"https://a.example/"}`),
			asked("POST", "/v1/links/batch", `{"url":"https://a.example/"}`),
		} {
			create := call.Args[0].([]cluster.CreateRequest)[0].Create
			if create.Link.Owner != token || create.MaxLinks != 7 {
				t.Errorf("%s creates %v", token, create)
			}
		}
		if u := asked("PATCH", "/v1/links/abc", `{"title":"t"}`).Args[0].(*pb.UpdateLink); u.As != as {
			t.Errorf("%s updates as %q", token, u.As)
		}
		if take := asked("POST", "/v1/keys", "").Args[0].(cluster.TakeRequest); take.Owner != token {
			t.Errorf("%s takes keys as %q", token, take.Owner)
		}
		if args := asked("POST", "/v1/keys/return", `{"receipt":"AAAA","keys":["abcdef"]}`).Args; args[0] != token {
			t.Errorf("%s returns keys as %v", token, args[0])
		}
		node.Stored["abc"] = &pb.Link{Url: "https://a.example/"}
		if args := asked("DELETE", "/v1/links/abc", "").Args; args[0] != as {
			t.Errorf("%s deletes as %v", token, args[0])
		}
		node.Stored["abc"] = &pb.Link{Url: "https://a.example/"}
	}
}

// If two owners use the same Idempotency-Key, neither gets the response of the other. Otherwise both would
// get the same keys, or one would hear of a restore that never was.
func TestIdempotencyKeysAreTheirBearers(t *testing.T) {
	for route, change := range changes() {
		if !change.replayed {
			continue
		}
		node := &fakenode.Node{
			Name:       "n1",
			Idempotent: true,
			Roles:      map[string]pb.Role{"ann": pb.Role_ADMIN, "bob": pb.Role_ADMIN},
			Spaces:     []cluster.KeyspaceStats{{Name: "vouchers"}},
		}
		s := guardedServer(t, fakenode.WithDomains{Node: node})
		method, _, _ := strings.Cut(route, " ")
		repeated := func(token string) bool {
			node.Stored = map[string]*pb.Link{"abc": {Url: "https://a.example/"}}
			e := send(t, s, method, change.path, change.body, "X-Api-Key: "+token, "Idempotency-Key: K")
			if e.Code >= 300 {
				t.Fatalf("%s: %d %s", route, e.Code, e.Body)
			}
			return e.Header().Get("Idempotent-Replay") == "true"
		}
		if repeated("ann") || repeated("bob") || !repeated("ann") || !repeated("bob") {
			t.Errorf("%s: an owner got the other's answer, or not its own", route)
		}
	}
}

func TestTokenWithALimitOfLinks(t *testing.T) {
	node := newGuardedNode(t)
	node.Name = "n1"
	admin, _ := node.addToken(t, pb.Role_ADMIN, 0)
	s := guardedServer(t, node)
	with := "X-Api-Key: " + admin
	send(t, s, "POST", "/v1/tokens", `{"role":"write","max_links":5}`, with).wantStatus(201)
	if asked := fmt.Sprint(node.Asked()); asked != "[{CreateToken [{WRITE  0s  5   false}]}]" {
		t.Error(asked)
	}
}
