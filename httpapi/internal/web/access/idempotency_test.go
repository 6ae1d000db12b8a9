package access

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

type rememberingNode struct {
	Node
	keys    map[string]bool
	lookups int
}

func (n *rememberingNode) Remembers(key string) bool {
	n.lookups++
	return n.keys[key]
}

func TestReplacements(t *testing.T) {
	node := &rememberingNode{keys: map[string]bool{}}
	a := &Checker{node: node}
	for want := range 1000 {
		node.lookups = 0
		if got := a.Replacements(&pb.IdempotencyKey{Key: ownedKey("ann", "row")}, "abc"); got != want || node.lookups > 20 {
			t.Fatalf("%d after %d lookups, want %d", got, node.lookups, want)
		}
		node.keys[ownedKey("ann", client.ReplacementKey("row", "abc", want+1))] = true
	}
	if got := a.Replacements(&pb.IdempotencyKey{Key: ownedKey("bob", "row")}, "abc"); got != 0 {
		t.Errorf("another owner has %d, want 0", got)
	}
}
