package cluster_test

import (
	"errors"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// An older release would redirect everybody to the link's URL.
func TestRulesAndPasswordsWaitForAnUpgrade(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n3" {
				cfg.KnowCommands(5)
			}
		})
		c.WaitEqual(t)
		for _, link := range []*pb.Link{{PasswordHash: "hash"}, {Rules: []*pb.Rule{{Device: "ios"}}}} {
			if o := c.Node("n1").CreateLinks(t.Context(), []cluster.CreateRequest{{Create: &pb.CreateLink{Link: link}}})[0]; !errors.Is(o.Err, cluster.ErrUpgrade) {
				t.Errorf("%v: got %v, want ErrUpgrade", link, o.Err)
			}
		}
	})
}
