package issuer

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
)

// A transfer asks the voters first, and meanwhile the node may lose leadership and win it again.
func TestALateTransferLeavesTheNextTermAlone(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		n.end()
		defer c.hold(isLease)()
		n.lead(3)
		n.Quiesce(t.Context(), 1)
		n.wantNoKeys(1, failure.ErrBusy) // it has waited for the lease
	})
}
