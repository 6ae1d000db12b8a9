package cluster_test

import (
	"errors"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// During an upgrade, a batch fails only for the links that older releases cannot find.
func TestBatchDuringAnUpgrade(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n3" {
				cfg.KnowCommands(3)
			}
		})
		c.WaitEqual(t)
		for _, id := range []string{"n1", "n2"} {
			var batch []cluster.CreateRequest
			for _, alias := range []string{"abc-" + id, "1", "", "a.b"} {
				batch = append(batch, cluster.CreateRequest{Create: &pb.CreateLink{Alias: alias, Link: &pb.Link{Url: "http://example.com/"}}})
			}
			for i, o := range c.Node(id).CreateLinks(t.Context(), batch) {
				if waits := i%2 == 1; waits != errors.Is(o.Err, cluster.ErrUpgrade) ||
					!waits && (o.Err != nil || i == 0 && o.Key != "abc-"+id) {
					t.Errorf("%s: link %d: %q, %v", id, i, o.Key, o.Err)
				}
			}
		}
	})
}
