package httpapi

import (
	"bytes"
	"context"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The log names the author of every change that requires an admin, and of every backup and list of codes. It
// contains no other requests and no secrets.
func TestAdminActionsAreLogged(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		admin, id := node.addToken(&pb.CreateToken{Role: pb.Role_ADMIN})
		node.tokenFor(pb.Role_ADMIN) // allows the first one to be revoked
		writer := node.tokenFor(pb.Role_WRITE)
		var log bytes.Buffer
		s := serverWith(t, Config{Service: node, Auth: true, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
		s.drain.Begin() // streams end at once
		for route, least := range leastRoles {
			if testing.Short() && least == pb.Role_NO_ROLE { // some of them draw pictures or build documents
				continue
			}
			method, path, _ := strings.Cut(route, " ")
			path = pathParams.Replace(path)
			for _, token := range []string{admin, writer, ""} {
				log.Reset()
				r := httptest.NewRequest(method, path, strings.NewReader("{}"))
				r.RemoteAddr = "192.0.2.7:1234"
				r.Header.Set("Authorization", "Bearer "+token)
				if path == "/v1/cluster/watch" || path == "/v1/watch" { // continues until the client disconnects
					ctx, cancel := context.WithCancel(t.Context())
					cancel()
					r = r.WithContext(ctx)
				}
				s.ServeHTTP(httptest.NewRecorder(), r)
				want := token == admin && least == pb.Role_ADMIN && (method != "GET" || path == "/v1/cluster/snapshot" || strings.HasSuffix(path, "/codes"))
				line := log.String()
				if got := strings.Contains(line, "admin action"); got != want {
					t.Errorf("%s: logged %v, want %v: %s", route, got, want, line)
				}
				for _, part := range []string{"token=" + id, "192.0.2.7", "method=" + method, "path=" + path, "status="} {
					if want && !strings.Contains(line, part) {
						t.Errorf("%s: the line has no %s: %s", route, part, line)
					}
				}
				if token != "" && strings.Contains(line, token) {
					t.Errorf("%s: the line has the secret", route)
				}
			}
		}
	})
}

// The log shows details such as force.
func TestTheQueryOfAnAdminActionIsLogged(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var log bytes.Buffer
		s := serverWith(t, Config{Service: newNode(t), Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
		send(t, s, "DELETE", "/v1/cluster/nodes/n4?force=true", "").wantProblem(404, "node_not_found")
		check.Contains(t, log.String(), "path=/v1/cluster/nodes/n4?force=true")
	})
}

// A request that was refused before authentication is not logged.
func TestRefusedRequestsAreNobodysActions(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		_, id := node.addToken(&pb.CreateToken{Role: pb.Role_ADMIN})
		var log bytes.Buffer
		s := serverWith(t, Config{Service: node, Auth: true, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
		r := httptest.NewRequest("DELETE", "/v1/cluster/nodes/n4", nil)
		r.Header.Set("Authorization", "Bearer kgs_"+id+"_"+strings.Repeat("A", 43))
		r.Header.Set("X-Kgs-Timeout", "nonsense")
		answer := httptest.NewRecorder()
		s.ServeHTTP(answer, r)
		if answer.Code != 400 || strings.Contains(log.String(), "admin action") {
			t.Errorf("got the status %d and the log %q, want 400 and no admin action", answer.Code, &log)
		}
	})
}

func TestAuditLineNamesANewToken(t *testing.T) {
	t.Parallel()
	supplied := fsm.NewToken()
	for _, body := range []string{`{"role":"keys","name":"shop"}`, `{"role":"keys","name":"shop","token":"` + supplied + `"}`} {
		check.Bubble(t, func(t *testing.T) {
			node := newNode(t)
			admin, adminID := node.addToken(&pb.CreateToken{Role: pb.Role_ADMIN})
			var log bytes.Buffer
			s := serverWith(t, Config{Service: node, Auth: true, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})

			send(t, s, "POST", "/v1/tokens", body, "Authorization: Bearer "+admin).wantStatus(201)

			tokens := node.Machine().Tokens()
			made := tokens[slices.IndexFunc(tokens, func(t fsm.IdentifiedToken) bool { return t.Token.Name == "shop" })]
			check.Contains(t, log.String(), "token="+adminID, "created="+made.ID+" role=keys name=shop")
			check.Equal(t, strings.Count(log.String(), "admin action"), 1)
		})
	}
}
