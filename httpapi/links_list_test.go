package httpapi

import (
	"context"
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// sparseNode returns some empty pages before its link.
type sparseNode struct {
	*testNode
	empty int
}

func (n sparseNode) List(ctx context.Context, l cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	page, err := n.testNode.List(ctx, l, fsm.ListQuery{Limit: 1})
	var before int
	_, _ = fmt.Sscan(q.After, &before)
	if before < n.empty {
		page.Links, page.Next = nil, fmt.Sprint(before+1)
	}
	page.Index = 14 + uint64(before)
	return page, err
}

// A list continues until it finds a link, or ends with an empty page and a cursor.
func TestListLinksReadsOn(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abcdef": {Url: "https://a.example/"}, "z": {Url: "https://a.example/"}})
		for empty, want := range map[int]string{
			maxEmptyPages - 1: `"key":"abcdef"`,
			maxEmptyPages:     `{"links":[],"next_cursor":"MTA"`,
		} {
			s := newServer(t, sparseNode{node, empty})
			send(t, s, "GET", "/v1/links?q=rare", "").wantStatus(200).wantHeader("X-Kgs-Index", "14").wantText(want)
			for i, call := range node.asked() {
				if level := call.args[0]; (level == cluster.Linearizable) != (i == 0) {
					t.Errorf("step %d is at level %v, want only the first to be linearizable", i, level)
				}
			}
		}
	})
}
