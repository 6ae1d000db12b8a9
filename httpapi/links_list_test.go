package httpapi

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// sparseNode returns some empty pages before its link.
type sparseNode struct {
	*fakenode.Node
	empty int
}

func (n sparseNode) List(ctx context.Context, l cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	page, err := n.Node.List(ctx, l, fsm.ListQuery{})
	var before int
	_, _ = fmt.Sscan(q.After, &before)
	if before < n.empty {
		page.Links, page.Next = nil, fmt.Sprint(before+1)
	}
	page.Index += uint64(before)
	return page, err
}

// A list continues until it finds a link, or ends with an empty page and a cursor.
func TestListLinksReadsOn(t *testing.T) {
	t.Skip("has yet to move from the fake node to a real one")
	for empty, want := range map[int]string{
		maxEmptyPages - 1: `"next_cursor":"YWJjZGVm"}`,
		maxEmptyPages:     `{"links":[],"next_cursor":"MTA"}`,
	} {
		node := &fakenode.Node{Name: "n1"}
		s, err := New(Config{Service: sparseNode{node, empty}, BaseURL: base, Open: true})
		check.NoError(t, err)
		got := send(t, s, "GET", "/v1/links?q=rare", "").wantStatus(200).wantHeader("X-Kgs-Index", "14")
		if !strings.HasSuffix(got.Body.String(), want+"\n") {
			t.Errorf("after %d empty pages: got %s, want the end %s", empty, got.Body, want)
		}
		for i, call := range node.Asked() {
			if level := call.(fakenode.Call).Args[0]; (level == cluster.Linearizable) != (i == 0) {
				t.Errorf("step %d is at level %v, want only the first to be linearizable", i, level)
			}
		}
	}
}
