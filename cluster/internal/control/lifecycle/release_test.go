package lifecycle

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAnEmptyNodeStopsBeforeItJoinsOrFoundsWithAnUnsupportedRelease(t *testing.T) {
	for name, c := range map[string]struct {
		peer fakePeer
		join []string
	}{
		"a seed":                            {fakePeer{cluster: "c", commands: cmdset.Oldest - 1}, []string{"n2:1"}},
		"an initial node with a cluster":    {fakePeer{cluster: "c", commands: cmdset.Oldest - 1}, nil},
		"an empty initial node":             {fakePeer{commands: cmdset.Oldest - 1}, nil},
		"a seed that the handshake refuses": {fakePeer{cluster: "c", refusal: identity.TooOld("peer")}, []string{"n2:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, "n1", func(n *fakeNode) {
				if c.join != nil {
					n.Initial, n.Config.Join = nil, c.join
				}
				n.set(c.peer, "n2:1")

				n.start()
				n.expectAfter(long, "end: unsupported release: peer runs a release before 0.15.0")
				check.Equal(t, n.File.Name().Cluster, "")
			})
		})
	}
}
