package httpapi

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Each change tells the node its owner. Admins can change everything.
func TestRequestsAreTheirBearers(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := guardedServer(t, node)
		for name, role := range map[string]pb.Role{"ann": pb.Role_WRITE, "root": pb.Role_ADMIN} {
			token, _ := node.addToken(&pb.CreateToken{Role: role, Name: name, MaxLinks: 7})
			change := func(method, path, body string) exchange {
				t.Helper()
				node.asked()
				e := send(t, s, method, path, body, "X-Api-Key: "+token).wantSuccess()
				if len(node.calls) != 1 {
					t.Errorf("%s: the node got the calls %v, want one", e.request, node.calls)
				}
				return e
			}
			as := name
			if role == pb.Role_ADMIN {
				as = ""
			}

			var key string
			for _, path := range []string{"/v1/links", "/v1/links/batch"} {
				key = change("POST", path, `{"url":"https://a.example/"}`).member("key")
				check.Equal(t, node.stored(key).Owner, name)
				check.Equal(t, node.lastCreate().MaxLinks, 7)
			}

			change("PATCH", "/v1/links/"+key, `{"title":"t"}`)
			check.Equal(t, node.lastChange().Update.As, as)
			change("DELETE", "/v1/links/"+key, "")
			check.Equal(t, node.lastChange().Delete.As, as)

			var taken client.Keys
			change("POST", "/v1/keys", "").decode(&taken)
			check.Equal(t, node.argsOf("TakeKeys")[0].(cluster.TakeRequest).Owner, name)
			change("POST", "/v1/keys/return", returnOf(taken.Receipt, taken.Keys...))
			check.Equal(t, node.argsOf("ReturnKeys")[0].(string), name)
		}
	})
}

// If two owners use the same Idempotency-Key, neither gets the response of the other. Otherwise both would
// get the same keys, or one would hear of a restore that never was.
func TestIdempotencyKeysAreTheirBearers(t *testing.T) {
	t.Parallel()
	for route, change := range changes() {
		if !change.replayed || change.natural {
			continue
		}
		t.Run(route, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				node := newStockedNode(t)
				s := node.server(t, Config{Auth: true, BaseURL: base})
				method, _, _ := strings.Cut(route, " ")
				sendAs := func(token string) exchange {
					return send(t, s, method, node.fill(change.path), node.fill(change.body), "X-Api-Key: "+token, "Idempotency-Key: K")
				}

				sendAs(node.ann).wantStatus(change.status).wantHeader("Idempotent-Replay", "")
				sendAs(node.ann).wantStatus(change.status).wantHeader("Idempotent-Replay", "true")
				sendAs(node.bob).wantHeader("Idempotent-Replay", "")
			})
		})
	}
}

func TestTokenWithALimitOfLinks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		admin := node.tokenFor(pb.Role_ADMIN)
		s := guardedServer(t, node)
		with := "X-Api-Key: " + admin
		send(t, s, "POST", "/v1/tokens", `{"role":"write","max_links":5}`, with).wantStatus(201)
		check.DeepEqual(t, node.argsOf("CreateToken")[0].(*pb.CreateToken), &pb.CreateToken{Role: pb.Role_WRITE, MaxLinks: 5})
	})
}
