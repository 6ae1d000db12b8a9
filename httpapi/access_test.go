package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// rolesInOrder are the roles from the lowest to the highest.
var rolesInOrder = []pb.Role{pb.Role_NO_ROLE, pb.Role_MONITOR, pb.Role_READ, pb.Role_KEYS, pb.Role_WRITE, pb.Role_EDITOR, pb.Role_ADMIN}

// leastRoles is the role that each route requires.
var leastRoles = map[string]pb.Role{
	"POST /v1/keys":        pb.Role_KEYS,
	"POST /v1/keys/return": pb.Role_KEYS,
	"GET /v1/keys/:key":    pb.Role_READ,

	"POST /v1/codes/verify":               pb.Role_KEYS,
	"POST /v1/codes/redeem":               pb.Role_KEYS,
	"POST /v1/codes/undo":                 pb.Role_KEYS,
	"POST /v1/codes/revoke":               pb.Role_KEYS,
	"GET /v1/keyspaces/:name/takes":       pb.Role_READ,
	"PATCH /v1/keyspaces/:name/takes/:id": pb.Role_ADMIN,
	"POST /v1/keys/exclude":               pb.Role_ADMIN,
	"GET /v1/keyspaces/:name/labels":      pb.Role_READ,
	"GET /v1/keyspaces/:name/codes":       pb.Role_ADMIN,
	"GET /v1/keyspaces/:name/redemptions": pb.Role_KEYS,

	"POST /v1/links":               pb.Role_WRITE,
	"GET /v1/links":                pb.Role_READ,
	"POST /v1/links/bulk/delete":   pb.Role_WRITE,
	"POST /v1/links/bulk/retarget": pb.Role_WRITE,
	"POST /v1/links/bulk/update":   pb.Role_WRITE,
	"POST /v1/tags/rename":         pb.Role_WRITE,
	"POST /v1/tags/delete":         pb.Role_WRITE,
	"GET /v1/tags":                 pb.Role_READ,
	"POST /v1/links/batch":         pb.Role_WRITE,
	"POST /v1/links/batch/preview": pb.Role_WRITE,
	"POST /v1/links/batch/update":  pb.Role_WRITE,
	"POST /v1/imports/rows":        pb.Role_WRITE,
	"POST /v1/imports/rejects":     pb.Role_WRITE,
	"GET /v1/links/:key":           pb.Role_READ,
	"GET /v1/links/:key/stats":     pb.Role_READ,
	"GET /v1/links/:key/visits":    pb.Role_READ,
	"DELETE /v1/links/:key/visits": pb.Role_WRITE,
	"GET /v1/visits":               pb.Role_READ,
	"GET /v1/visits/top":           pb.Role_READ,
	"GET /v1/visits/links":         pb.Role_READ,
	"GET /v1/visits/reach":         pb.Role_READ,
	"GET /v1/visits/wait":          pb.Role_READ,
	"GET /v1/visits/unknown":       pb.Role_READ,
	"DELETE /v1/visits/unknown":    pb.Role_EDITOR,
	"PATCH /v1/links/:key":         pb.Role_WRITE,
	"DELETE /v1/links/:key":        pb.Role_WRITE,

	"GET /v1/domains":          pb.Role_READ,
	"POST /v1/domains":         pb.Role_ADMIN,
	"GET /v1/domains/:name":    pb.Role_READ,
	"PATCH /v1/domains/:name":  pb.Role_ADMIN,
	"DELETE /v1/domains/:name": pb.Role_ADMIN,

	"GET /v1/domains/:name/deletion":           pb.Role_ADMIN,
	"POST /v1/domains/:name/forget":            pb.Role_ADMIN,
	"POST /v1/domains/:name/certificate/retry": pb.Role_ADMIN,
	"GET /v1/tls/ask":                          pb.Role_NO_ROLE,

	"GET /v1/keyspaces":               pb.Role_READ,
	"POST /v1/keyspaces":              pb.Role_ADMIN,
	"GET /v1/keyspaces/:name":         pb.Role_READ,
	"PATCH /v1/keyspaces/:name":       pb.Role_ADMIN,
	"GET /v1/keyspaces/:name/history": pb.Role_READ,
	"GET /v1/keyspaces/:name/unused":  pb.Role_READ,
	"GET /v1/keyspaces/:name/used":    pb.Role_READ,

	"GET /v1/cluster":                    pb.Role_MONITOR,
	"POST /v1/cluster/nodes":             pb.Role_ADMIN,
	"DELETE /v1/cluster/nodes/:id":       pb.Role_ADMIN,
	"POST /v1/cluster/init":              pb.Role_ADMIN,
	"POST /v1/cluster/resume":            pb.Role_ADMIN,
	"POST /v1/cluster/compact":           pb.Role_ADMIN,
	"POST /v1/cluster/transfer":          pb.Role_ADMIN,
	"POST /v1/cluster/nodes/:id/readmit": pb.Role_ADMIN,
	"GET /v1/cluster/retention":          pb.Role_READ,
	"PUT /v1/cluster/retention":          pb.Role_ADMIN,
	"POST /v1/cluster/confirm-keyspaces": pb.Role_ADMIN,
	"PUT /v1/cluster/clock":              pb.Role_ADMIN,
	"GET /v1/cluster/snapshot":           pb.Role_ADMIN,
	"PUT /v1/cluster/snapshot":           pb.Role_ADMIN,
	"GET /v1/cluster/restores":           pb.Role_ADMIN,
	"GET /v1/cluster/restores/:id":       pb.Role_ADMIN,
	"DELETE /v1/cluster/restores/:id":    pb.Role_ADMIN,

	"POST /v1/tokens":       pb.Role_ADMIN,
	"GET /v1/tokens":        pb.Role_ADMIN,
	"GET /v1/tokens/self":   pb.Role_MONITOR,
	"DELETE /v1/tokens/:id": pb.Role_ADMIN,

	"GET /v1/tokens/source":    pb.Role_NO_ROLE,
	"GET /v1/sign-in":          pb.Role_NO_ROLE,
	"POST /v1/sign-in":         pb.Role_NO_ROLE,
	"POST /v1/sessions":        pb.Role_NO_ROLE,
	"DELETE /v1/sessions/self": pb.Role_READ,

	"POST /v1/webhooks":               pb.Role_ADMIN,
	"GET /v1/webhooks":                pb.Role_ADMIN,
	"GET /v1/webhooks/:id":            pb.Role_ADMIN,
	"PATCH /v1/webhooks/:id":          pb.Role_ADMIN,
	"DELETE /v1/webhooks/:id":         pb.Role_ADMIN,
	"POST /v1/webhooks/:id/test":      pb.Role_ADMIN,
	"POST /v1/webhooks/:id/rotate":    pb.Role_ADMIN,
	"DELETE /v1/webhooks/:id/backlog": pb.Role_ADMIN,

	"GET /v1/cluster/watch": pb.Role_READ,
	"GET /v1/watch":         pb.Role_READ,

	"GET /rest/v3/short-urls":                      pb.Role_READ,
	"POST /rest/v3/short-urls":                     pb.Role_WRITE,
	"GET /rest/v3/short-urls/:key":                 pb.Role_READ,
	"PATCH /rest/v3/short-urls/:key":               pb.Role_WRITE,
	"DELETE /rest/v3/short-urls/:key":              pb.Role_WRITE,
	"GET /rest/v3/short-urls/:key/redirect-rules":  pb.Role_READ,
	"POST /rest/v3/short-urls/:key/redirect-rules": pb.Role_WRITE,
	"GET /rest/v3/short-urls/:key/visits":          pb.Role_READ,
	"DELETE /rest/v3/short-urls/:key/visits":       pb.Role_WRITE,
	"GET /rest/v3/tags":                            pb.Role_READ,
	"GET /rest/v3/tags/stats":                      pb.Role_READ,
	"GET /rest/v3/tags/:tag/visits":                pb.Role_READ,
	"PUT /rest/v3/tags":                            pb.Role_WRITE,
	"DELETE /rest/v3/tags":                         pb.Role_WRITE,
	"GET /rest/v3/visits":                          pb.Role_READ,
	"GET /rest/v3/visits/non-orphan":               pb.Role_READ,
	"GET /rest/v3/visits/orphan":                   pb.Role_READ,
	"DELETE /rest/v3/visits/orphan":                pb.Role_EDITOR,
	"GET /rest/v3/domains":                         pb.Role_READ,
	"GET /rest/v3/domains/:domain/visits":          pb.Role_READ,
	"PATCH /rest/v3/domains/redirects":             pb.Role_ADMIN,
	"GET /rest/v3/mercure-info":                    pb.Role_READ,
	"GET /rest/v3/health":                          pb.Role_NO_ROLE,
	"GET /rest/health":                             pb.Role_NO_ROLE,

	"GET /metrics": pb.Role_MONITOR,
	"GET /livez":   pb.Role_NO_ROLE,
	"GET /readyz":  pb.Role_NO_ROLE,

	"GET /readyz/redirects": pb.Role_NO_ROLE,
	"GET /health":           pb.Role_NO_ROLE,
	"GET /healthz":          pb.Role_NO_ROLE,

	"GET /:key":         pb.Role_NO_ROLE,
	"POST /:key":        pb.Role_NO_ROLE,
	"PUT /:key":         pb.Role_NO_ROLE,
	"PATCH /:key":       pb.Role_NO_ROLE,
	"DELETE /:key":      pb.Role_NO_ROLE,
	"GET /:key/unlock":  pb.Role_NO_ROLE,
	"POST /:key/unlock": pb.Role_NO_ROLE,
	"GET /:key/qr-code": pb.Role_NO_ROLE,
	"GET /:key/qr":      pb.Role_NO_ROLE,

	"GET /":            pb.Role_NO_ROLE,
	"GET /robots.txt":  pb.Role_NO_ROLE,
	"GET /favicon.ico": pb.Role_NO_ROLE,

	"GET /openapi.json": pb.Role_NO_ROLE,
	"GET /docs":         pb.Role_NO_ROLE,

	"GET /ui":       pb.Role_NO_ROLE,
	"GET /ui/":      pb.Role_NO_ROLE,
	"GET /ui/:file": pb.Role_NO_ROLE,
}

// credential is a token, or no token, and the role that it grants.
type credential struct {
	name, token string
	role        pb.Role
}

func (n *testNode) credentials() []credential {
	all := []credential{{"no token", "", 0}, {"no such form", "no-such-form", 0}, {"unknown", fsm.NewToken(), 0}}
	for _, role := range rolesInOrder[1:] {
		all = append(all, credential{access.RoleName(role), n.tokenFor(role), role})
	}

	expired, _ := n.addToken(&pb.CreateToken{Role: pb.Role_ADMIN, Ttl: time.Second.Milliseconds()})
	time.Sleep(time.Second)

	revoked, id := n.addToken(&pb.CreateToken{Role: pb.Role_ADMIN})
	check.NoError(n.t, n.RevokeToken(n.t.Context(), id, nil).Err)

	wrongSecret := n.tokenFor(pb.Role_ADMIN)[:13] + expired[13:]
	return append(all, credential{"expired", expired, 0}, credential{"revoked", revoked, 0}, credential{"wrong secret", wrongSecret, 0})
}

var pathParams = strings.NewReplacer(":key", "abcdef", ":name", "default", ":id", "n4", ":file", "app.js")

func TestEveryRouteNeedsItsRole(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abcdef": {Url: "https://a.example/"}})
		s := guardedServer(t, node)
		s.drain.Begin() // streams end at once
		credentials := node.credentials()
		routes := s.routes()
		if len(rolesInOrder) != len(pb.Role_name) {
			t.Errorf("got %d roles, want the %d of rolesInOrder", len(pb.Role_name), len(rolesInOrder))
		}
		if len(routes) != len(leastRoles) {
			t.Errorf("got %d routes, want the %d of leastRoles", len(routes), len(leastRoles))
		}
		turn := 0
		for _, r := range routes {
			least, ok := leastRoles[r.Method+" "+r.Path]
			if !ok {
				t.Errorf("%s %s is not in the contract", r.Method, r.Path)
				continue
			}
			methods, target := []string{r.Method}, pathParams.Replace(r.Path)
			if r.Method == http.MethodGet {
				methods = append(methods, http.MethodHead)
			}
			if strings.HasPrefix(r.Path, "/:key/qr") {
				target += "?size=64" // quick to draw
			}
			for _, method := range methods {
				for _, b := range credentials {
					// Under -short, the credentials take turns. The document takes long to build.
					if turn++; testing.Short() && (turn%7 != 0 || r.Path == "/openapi.json") {
						continue
					}
					var headers []string
					if b.token != "" {
						headers = append(headers, "Authorization: Bearer "+b.token)
					}
					node.asked()
					e := send(t, s, method, target, "", headers...)
					e.request = method + " " + r.Path + " as " + b.name
					switch {
					case slices.Index(rolesInOrder, b.role) >= slices.Index(rolesInOrder, least):
						// The link has no owner, so a writer passes the check of the role, but may not change the link.
						lacksOwnership := b.role == pb.Role_WRITE && strings.Contains(e.Body.String(), "not_owner")
						if e.Code == 401 || e.Code == 403 && !lacksOwnership {
							t.Errorf("%s: got %s, want neither 401 nor 403", e.request, e.Body)
						}
						if !r.IsPublic() {
							e.wantHeader("Cache-Control", "no-store")
						}
					case b.role == pb.Role_NO_ROLE:
						e.wantProblem(401, "unauthorized").wantHeader("WWW-Authenticate", "Bearer")
						wantUnasked(t, node)
					default:
						e.wantProblem(403, "forbidden", "role "+access.RoleName(least), "is "+access.RoleName(b.role)).wantHeader("WWW-Authenticate", "")
						wantUnasked(t, node)
					}
					if b.token != "" {
						e.wantNoText(b.token)
					}
				}
			}
		}
	})
}

func TestWhereTheTokenIs(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		good := node.tokenFor(pb.Role_READ)
		s := guardedServer(t, node)
		for headers, status := range map[string]int{
			"Authorization: Bearer good":                    200,
			"Authorization: bearer  good ":                  200,
			"X-Api-Key: good":                               200,
			"Authorization: Basic Zzpn\nX-Api-Key: good":    200,
			"Authorization: Bearer good\nX-Api-Key: bad":    200,
			"Authorization: Bearer bad\nX-Api-Key: good":    401,
			"Authorization: good":                           401,
			"Authorization: Bearer ":                        401,
			"X-Api-Key: Bearer good":                        401,
			"Cookie: token=good":                            401,
			"Authorization: Basic good\nAuthorization: bad": 401,
		} {
			headers = strings.ReplaceAll(headers, "good", good)
			send(t, s, "GET", "/v1/cluster", "", strings.Split(headers, "\n")...).wantStatus(status)
		}
	})
}

// cutOffNode cannot check tokens.
type cutOffNode struct{ *testNode }

func (cutOffNode) Authenticate(context.Context, string) (fsm.Bearer, error) {
	return fsm.Bearer{}, cluster.ErrNoLeader
}

func (n cutOffNode) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	return n.Authenticate(ctx, token)
}

// A node that cannot check a token says so and refuses the request.
func TestANodeThatDoesNotKnowTheToken(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := guardedServer(t, cutOffNode{node})
		send(t, s, "POST", "/v1/keys", "", "X-Api-Key: good").wantProblem(503, "no_leader")
		send(t, s, "POST", "/v1/keys", "").wantProblem(401, "unauthorized")
		wantUnasked(t, node)
	})
}

// Without authentication, no token is required and invalid tokens are ignored.
func TestWithoutAuthentication(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, cutOffNode{newNode(t)})
		send(t, s, "POST", "/v1/keys", "").wantStatus(201)
		send(t, s, "POST", "/v1/keys", "", "Authorization: Bearer bad").wantStatus(201)
	})
}

// Clients can ask for their own permissions.
func TestOwnToken(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		text, id := node.addToken(&pb.CreateToken{Role: pb.Role_WRITE})
		s := guardedServer(t, node)
		send(t, s, "GET", "/v1/tokens/self", "", "X-Api-Key: "+text).wantStatus(200).wantHeader("Cache-Control", "no-store").
			wantBody(`{"auth":true,"role":"write","owner":"` + id + `"}` + "\n")
		send(t, newServer(t, node), "GET", "/v1/tokens/self", "").wantStatus(200).wantBody(`{"auth":false,"role":"admin"}` + "\n")
	})
}

func TestTokenRoutes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		const created = `"created_at":"` + startedAt + `"`
		const writerFields = `"role":"write","name":"ci",` + created + `,"expires_at":"2000-01-01T01:00:02.000Z"}`
		const adminFields = `"role":"admin",` + created + `}`
		create := func(body, fields string) (id string) {
			t.Helper()
			e := send(t, s, "POST", "/v1/tokens", body).wantStatus(201).wantHeader("Cache-Control", "no-store").wantIndexOf(node)
			id = e.member("id")
			e.wantBody(`{"id":"` + id + `","token":"` + e.member("token") + `",` + fields + "\n").wantText(`"token":"kgs_` + id + "_")
			return id
		}

		writer := create(`{"role":"write","name":"ci","ttl":"1h"}`, writerFields)
		admin := create(`{"role":"admin"}`, adminFields)

		send(t, s, "DELETE", "/v1/tokens/"+writer, "", "Idempotency-Key: k").wantStatus(204).wantIndexOf(node)
		send(t, s, "DELETE", "/v1/tokens/"+writer, "", "Idempotency-Key: k").wantStatus(204).wantHeader("Idempotent-Replay", "true")
		send(t, s, "GET", "/v1/tokens", "").wantStatus(200).wantBody(`{"tokens":[{"id":"` + admin + `",` + adminFields + "]}\n")
		send(t, s, "DELETE", "/v1/tokens/"+admin, "").wantProblem(409, "last_admin")
	})
}
