package lifecycle

import (
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

func TestANewNodeAsksOnlyMembersToAddIt(t *testing.T) {
	for name, c := range map[string]struct {
		peer identity.Card
		want []string
	}{
		"a member of the first release":   {identity.Card{NodeID: "n2", ClusterID: "c"}, []string{"join"}},
		"a new node of the first release": {identity.Card{NodeID: "n2"}, nil},
		"a node that waits for its log":   {identity.Card{NodeID: "n2", ClusterID: "c", Process: 1}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, "n1", func(n *fakeNode) {
				n.Initial, n.Config.Join = nil, []string{"n2:1"}
				n.set(fakePeer{cluster: "c"}, "n2:1")
				n.Greet = func(string) (identity.Meeting, error) { return identity.Meeting{Peer: c.peer}, nil }
				n.start()
				n.expectAfter(long, c.want...)
			})
		})
	}
}

func TestAFailedHandshakeNamesThePortToJoin(t *testing.T) {
	for failure, want := range map[error]bool{
		&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}: true,
		&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}:   false,
		&mux.RefusedError{Reason: "removed"}:                  false,
	} {
		withNode(t, "n1", func(n *fakeNode) {
			n.Greet = func(string) (identity.Meeting, error) { return identity.Meeting{}, failure }
			if err := n.askToJoin(n.t.Context(), "", "n2:8080").err; strings.Contains(err.Error(), "cluster port") != want {
				n.t.Errorf("got %v, want it to mention the cluster port: %t", err, want)
			}
		})
	}
}
