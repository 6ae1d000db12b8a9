package membership

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Some changes of access are made by a node, without a request. They are audited too.
func TestNodesAuditTheirOwnChangesOfAccess(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		audit := &harness.LogBuffer{}
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			withTokens(cfg)
			cfg.AuditLogger = hclog.New(&hclog.LoggerOptions{Output: audit})
		})
		audit.Wait(t, "admin token created: id=")
		audit.Wait(t, "the cluster now requires tokens")
		cfg := c.Config("n1")
		cfg.AdminToken, cfg.TokensOff = nil, true
		c.Stop("n1")
		c.RunWith(cfg)
		audit.Wait(t, "the cluster no longer requires tokens")
	})
}

// If one of the initial nodes lacks --auth on, the cluster never starts to require tokens. Any leader says so.
func TestTheLeaderNamesNodesThatNeedNoToken(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		logs := map[string]*harness.LogBuffer{"n1": {}, "n2": {}, "n3": {}}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID != "n3" {
				withTokens(cfg)
			}
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: logs[cfg.NodeID], Level: hclog.Warn})
		})
		for _, id := range []string{"n2", "n3"} {
			c.TransferTo(t, id)
			logs[id].Wait(t, "--auth on: nodes=n3\n")
		}
	})
}
