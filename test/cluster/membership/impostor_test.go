package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Another node could answer at a member's address, and vote in its place. The handshake checks which node answers.
//
// Two of three voters are down, and the name of one of them leads to another node. Whichever node that is, the
// remaining voter has no majority.
func TestOnlyAMemberAnswersForItself(t *testing.T) {
	t.Parallel()
	for name, impostor := range map[string]func(c *harness.Cluster) string{
		"the caller itself": func(*harness.Cluster) string { return "n1" },
		"a replica":         func(*harness.Cluster) string { return "r1" },
		"an empty node": func(c *harness.Cluster) string {
			c.RunJoining("n4", func(cfg *cluster.Config) { cfg.Join = []string{"nowhere:1"} })
			return "n4"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				dns, disks := &names{at: map[string]string{}}, harness.MemDisks{}
				c := harness.Start(t, 3, func(cfg *cluster.Config) {
					disks.Tune(cfg)
					cfg.Network = named{cfg.Network, dns}
				})
				c.RunJoining("r1", func(cfg *cluster.Config) { cfg.NonVoter = true })
				c.WaitRegistered(t)
				n1 := c.TransferTo(t, "n1")
				dns.put(harness.Addr("n2"), harness.Addr(impostor(c)))
				c.Kill("n2")
				time.Sleep(time.Second)
				c.Kill("n3")
				for range 3 {
					if o := harness.Create(harness.Within(t, time.Second), n1, harness.LinkTo("http://example.com/"), nil); o.Err == nil {
						t.Fatalf("one voter has acknowledged %s", o.Key)
					}
				}
				if leader := c.Leader(); leader != "" {
					t.Errorf(`%s leads, want ""`, leader)
				}
			})
		})
	}
}
