package optional

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

type adapter struct{ service any }

func (a adapter) Adapted() any { return a.service }

func TestPartOfANodeThatHasIt(t *testing.T) {
	for _, node := range []any{time.Second, adapter{time.Second}} {
		part, err := Part[fmt.Stringer](node, "describe itself")
		check.NoError(t, err)
		check.Equal(t, part.String(), "1s")
	}
}

func TestPartOfANodeThatLacksIt(t *testing.T) {
	for _, node := range []any{7, adapter{7}} {
		_, err := Part[fmt.Stringer](node, "describe itself")
		check.ErrorIs(t, err, cluster.ErrUpgrade, "this node cannot describe itself")
	}
}
