package membership

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func untrusted(cfg *cluster.Config) {
	withTokens(cfg)
	cfg.UntrustedPort = true
}

func TestAnUntrustedPortAdmitsNoMember(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes   int
		refusal string
	}{
		"a single node refuses the connection": {1, "refused the connection: n1 requires tokens"},
		"a cluster refuses the join":           {3, "requires tokens"},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, test.nodes, untrusted)
				members := c.Up()

				log := &harness.LogBuffer{}
				c.RunJoining("n9", func(cfg *cluster.Config) { cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: log}) })
				check.AwaitTrue(t, "n9 is refused", func() bool { return strings.Contains(log.String(), test.refusal) })
				check.Contains(t, log.String(), "with TLS")
				check.Contains(t, log.String(), "--insecure")
				check.Equal(t, check.Must(c.Role(t, "n9")), harness.Absent)

				// The waiting node joins once the admin has vouched for the network.
				for _, id := range members {
					c.Stop(id)
					cfg := c.Config(id)
					cfg.UntrustedPort = false
					c.RunWith(cfg)
				}
				c.WaitRole(t, "n9", harness.Voter)
			})
		})
	}
}

func TestAnUntrustedPortWithoutTokensAdmitsMembers(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.UntrustedPort = true })
		c.RunJoining("n2", nil)
		c.WaitRole(t, "n2", harness.Voter)
	})
}

// A cluster that has grown from one node keeps working, and can shrink again.
func TestAnUntrustedPortServesItsMembers(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, withTokens)
		for _, id := range []string{"n2", "n3"} {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}

		c.Stop("n1")
		cfg := c.Config("n1")
		untrusted(&cfg)
		c.RunWith(cfg)
		c.WaitHealthy(t)

		// A node that has missed its removal learns of it from the last member.
		c.Stop("n3")
		check.NoError(t, c.Node("n1").Remove(harness.Patient(t), "n3", false))
		c.Remove(t, "n2")
		c.Restart("n3")
		c.WaitFatal(t, "n3", "removed")
	})
}

// Otherwise a drill without --copy would be a real recovery.
func TestACopyFindsItsOriginalBehindAnUntrustedPort(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, untrusted)
		c.Stop("n1")
		dir := copyOfDir(t, c.Dir("n1"))
		c.Restart("n1")
		c.WaitHealthy(t)

		if !isCopy(t, c, dir) {
			t.Error("IsCopy = false, want true while the original runs")
		}
		c.CheckWrites(t)
	})
}
