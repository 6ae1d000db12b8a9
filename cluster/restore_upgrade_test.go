package cluster_test

import (
	"bytes"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// While a node does not support jobs, StartRestore completes the restore itself.
func TestRestoreDuringAnUpgrade(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n3" {
				cfg.KnowCommands(4)
			}
		})
		n := c.Node("n1")
		var backup bytes.Buffer
		if err := n.Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		for _, replayed := range []bool{false, true} {
			started, err := n.StartRestore(t.Context(), bytes.NewReader(backup.Bytes()), cluster.RestoreRequest{IdempotencyKey: "once"})
			if err != nil || started.Result == nil || started.Result.Replayed != replayed {
				t.Fatalf("got %+v, %v; want Replayed = %v and no error",
					started.Result, err, replayed)
			}
		}
		c.WaitEqual(t)
	})
}
