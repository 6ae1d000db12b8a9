package membership

import (
	"errors"
	"testing"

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
