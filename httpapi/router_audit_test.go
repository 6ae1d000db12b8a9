package httpapi

import (
	"bytes"
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// The log names the author of every change that requires an admin, and of every backup. It contains no other
// requests and no secrets.
func TestAdminActionsAreLogged(t *testing.T) {
	node := newGuardedNode(t)
	admin, id := node.addToken(t, pb.Role_ADMIN, 0)
	node.addToken(t, pb.Role_ADMIN, 0) // allows the first one to be revoked
	writer, _ := node.addToken(t, pb.Role_WRITE, 0)
	var log bytes.Buffer
	s, err := New(Config{Service: node, Auth: true, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
	if err != nil {
		t.Fatal(err)
	}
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
			want := token == admin && least == pb.Role_ADMIN && (method != "GET" || path == "/v1/cluster/snapshot")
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
}

// The log shows details such as force.
func TestTheQueryOfAnAdminActionIsLogged(t *testing.T) {
	var log bytes.Buffer
	s, err := New(Config{Service: &fakenode.Node{Name: "n1"}, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
	if err != nil {
		t.Fatal(err)
	}
	send(t, s, "DELETE", "/v1/cluster/nodes/n4?force=true", "").wantStatus(204)
	if want := "path=/v1/cluster/nodes/n4?force=true"; !strings.Contains(log.String(), want) {
		t.Errorf("no %s in %s", want, &log)
	}
}

// A request that was refused before authentication is not logged.
func TestRefusedRequestsAreNobodysActions(t *testing.T) {
	node := newGuardedNode(t)
	_, id := node.addToken(t, pb.Role_ADMIN, 0)
	var log bytes.Buffer
	s, err := New(Config{Service: node, Auth: true, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest("DELETE", "/v1/cluster/nodes/n4", nil)
	r.Header.Set("Authorization", "Bearer kgs_"+id+"_"+strings.Repeat("A", 43))
	r.Header.Set("X-Kgs-Timeout", "nonsense")
	answer := httptest.NewRecorder()
	s.ServeHTTP(answer, r)
	if answer.Code != 400 || strings.Contains(log.String(), "admin action") {
		t.Errorf("%d, logged %s", answer.Code, &log)
	}
}
