package links

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// retentionNode has the fake's methods. All others panic.
type retentionNode struct {
	*fakenode.Node
	otherMethods
}

type otherMethods struct{ Node }

func TestSetRetention(t *testing.T) {
	const path = "/v1/cluster/retention"
	node := &fakenode.Node{}
	api := apitest.New(t, node)
	api.Handle("PUT "+path, (&Handler{Node: retentionNode{Node: node}}).SetRetention)
	set := func(text string) apitest.Response { return api.Send("PUT", path, `{"keep_expired":"`+text+`"}`) }

	for _, wrong := range []string{"29d", "30d1h", "40000d", "never", ""} {
		set(wrong).WantProblem(400, "invalid_request", "30d")
	}
	api.WantUnasked()
	for typed, want := range map[string]string{"30d": "30d", "744h": "31d", "52w": "364d", "forever": "forever"} {
		set(typed).WantBody(`{"keep_expired":"` + want + `"}` + "\n")
	}
	node.Err = fsm.ErrLinksDue
	set("30d").WantProblem(409, "links_due", "repeat with force")
}
