package httpapi

import (
	"context"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// lateNode has not applied the revocation of all tokens yet. It finds out when it asks the leader.
type lateNode struct{ *testNode }

func (lateNode) AuthenticateChange(context.Context, string) (fsm.Bearer, error) {
	return fsm.Bearer{}, nil
}

// On a node that lags behind, a revoked token can still read, but change nothing.
func TestChangesNeedATokenOfNow(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := lateNode{newNode(t)}
		admin := node.tokenFor(pb.Role_ADMIN)
		s := guardedServer(t, node)
		s.drain.Begin() // streams end at once
		changes := 0
		for _, r := range s.routes() {
			if r.IsPublic() {
				continue
			}
			e := send(t, s, r.Method, pathParams.Replace(r.Path), "", "Authorization: Bearer "+admin)
			if reads := r.Method == "GET" || r.Method == "HEAD"; reads == (e.Code == 401) {
				t.Errorf("%s: got the status %d, want 401 for changes and only for them", e.request, e.Code)
			} else if !reads {
				changes++
			}
		}
		if changes == 0 {
			t.Error("no route changes anything")
		}
	})
}
