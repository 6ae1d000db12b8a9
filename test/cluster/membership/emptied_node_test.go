package membership

import (
	"errors"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A node lost its disk and was removed from the cluster. It returns with the flags that it has always had,
// --initial-cluster among them, because nobody can change those of a single pod of a StatefulSet.
func TestAnEmptiedNodeReturnsWithItsOldFlags(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]string{"the founder": "n1", "another one": "n3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, withTokens)
				c.WaitRegistered(t)
				awaitTokensRequired(t, c, true)
				made := map[string]string{harness.MustCreate(t, c.Node("n2"), harness.LinkTo("http://example.com/old")): "http://example.com/old"}
				c.Wipe(lost)
				c.Run(lost)
				c.WaitFatal(t, lost, "another data directory") // until the admin removes the old member
				c.Kill(lost)
				if err := errors.Join(c.Node("n2").Remove(harness.Patient(t), lost, false), c.Node("n2").Readmit(harness.Patient(t), lost)); err != nil {
					t.Fatal(err)
				}
				c.Run(lost)
				c.WaitRole(t, lost, harness.Voter)
				c.CheckLinks(t, made)
				c.CheckWrites(t)
			})
		})
	}
}

// A second machine has the settings of n1. To replace n1 is good advice only if that does not run.
func TestANamesakeIsToldWhereTheMemberRuns(t *testing.T) {
	t.Parallel()
	for _, joins := range []bool{false, true} {
		check.Bubble(t, func(t *testing.T) {
			c := harness.Start(t, 3, nil)
			c.WaitRegistered(t)

			failed := make(chan error, 1)
			cfg := c.Config("staging")
			cfg.NodeID = "n1"
			cfg.Fatal = func(err error) { failed <- err }
			cfg.InitialCluster = map[string]string{"n1": harness.Addr("staging"), "n2": harness.Addr("n2"), "n3": harness.Addr("n3")}
			if joins {
				cfg.InitialCluster = nil
				cfg.Join = []string{harness.Addr("n2")}
			}

			exitError := func() error {
				node, err := cluster.Open(cfg)
				check.NoError(t, err)
				defer node.Close()
				check.AwaitTrue(t, "the namesake fails", func() bool { return len(failed) > 0 })
				return <-failed
			}

			err := exitError()
			got := err.Error()
			if !strings.Contains(got, "n1 already runs at "+harness.Addr("n1")) || strings.Contains(got, "replace") {
				t.Errorf("got %q, want the address of n1, and no advice to replace it", got)
			}
			check.Equal(t, cluster.IsPermanent(err), true)
			c.WaitHealthy(t)

			// Now this may be n1 itself, whose volume is not mounted yet.
			c.Kill("n1")
			c.WaitLeaderOther("n1")
			err = exitError()
			check.Contains(t, err.Error(), "kgs cluster replace n1")
			check.Equal(t, cluster.IsPermanent(err), false)
		})
	}
}
