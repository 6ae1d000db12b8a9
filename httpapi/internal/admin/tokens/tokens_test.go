package tokens

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

func serve(t *testing.T, node *fakenode.Node) *apitest.API {
	api := apitest.New(t, node)
	h := &Handler{Node: node, Access: api.Access}
	api.Handle("POST /v1/tokens", h.Create)
	api.Handle("DELETE /v1/tokens/:id", h.Revoke)
	return api
}

func TestInvalidTokens(t *testing.T) {
	api := serve(t, &fakenode.Node{})
	for body, detail := range map[string]string{
		`{}`: "role", `{"role":"Admin"}`: "role",
		`{"role":"write","max_links":-1}`:                                      "max_links",
		`{"role":"write","max_links":"5"}`:                                     "max_links",
		`{"role":"read","domain":""}`:                                          "want a domain",
		`{"role":"admin","domain":"go.example"}`:                               "role editor",
		`{"role":"read","keyspace":""}`:                                        "want a key space",
		`{"role":"write","keyspace":"gifts"}`:                                  "read or keys",
		`{"role":"read","name":"ann "}`:                                        "space",
		`{"role":"read","ttl":"999ms"}`:                                        "want 1s to",
		fmt.Sprintf(`{"role":"read","ttl":"%s"}`, fsm.MaxTokenTTL+time.Second): "want 1s to",
	} {
		api.Send("POST", "/v1/tokens", body).WantProblem(400, "invalid_request", detail)
	}
	api.Send("POST", "/v1/tokens", `{"role":"read"}`, "Idempotency-Key: k").WantProblem(400, "idempotency_unsupported")
	api.WantUnasked()
}

func TestDomainsHaveTheirStoredNames(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for typed, want := range map[string]string{"Go.Example.": "go.example", "kgs.example": fsm.DefaultDomain} {
		api.Send("POST", "/v1/tokens", `{"role":"read","domain":"`+typed+`"}`).WantStatus(201)
		if got := node.Asked()[0].(fakenode.Call).Args[0].(*pb.CreateToken).Domain; got != want {
			t.Errorf("%s became %s, want %s", typed, got, want)
		}
	}
}

// Commands contain only valid UTF-8.
func TestRevokeAnInvalidID(t *testing.T) {
	node := &fakenode.Node{}
	serve(t, node).Send("DELETE", "/v1/tokens/%ff", "").WantStatus(204)
	if id := node.Asked()[0].(fakenode.Call).Args[0]; id != "\ufffd" {
		t.Errorf("asked to revoke %q, want %q", id, "\ufffd")
	}
}
