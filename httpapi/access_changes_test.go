package httpapi

import (
	"context"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// lateNode has not applied the revocation of all tokens yet. It finds out when it asks the leader.
type lateNode struct{ *guardedNode }

func (lateNode) AuthenticateChange(context.Context, string) (fsm.Bearer, error) {
	return fsm.Bearer{}, nil
}

// On a node that lags behind, a revoked token can still read, but change nothing.
func TestChangesNeedATokenOfNow(t *testing.T) {
	node := lateNode{newGuardedNode(t)}
	node.Name = "n1"
	admin, _ := node.addToken(t, pb.Role_ADMIN, 0)
	s := guardedServer(t, node)
	s.drain.Begin() // streams end at once
	changes := 0
	for _, r := range s.routes() {
		if r.IsPublic() {
			continue
		}
		e := send(t, s, r.Method, pathParams.Replace(r.Path), "", "Authorization: Bearer "+admin)
		if reads := r.Method == "GET" || r.Method == "HEAD"; reads == (e.Code == 401) {
			t.Errorf("%s %s: %d", r.Method, r.Path, e.Code)
		} else if !reads {
			changes++
		}
	}
	if changes == 0 {
		t.Error("no route changes anything")
	}
}
