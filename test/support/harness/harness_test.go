package harness_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEachWayDownAndUpAgain(t *testing.T) {
	c := harness.Start(t, 3, nil)
	for _, down := range []func(string){c.Stop, c.Kill} {
		old := c.WaitLeader()
		down(old)
		next := c.WaitLeader()
		if next == old {
			t.Fatalf("%s leads although it is down", old)
		}
		c.Restart(old)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := c.Node(old).TakeKeys(ctx, cluster.TakeRequest{Count: 1}); err != nil {
			t.Fatalf("through %s, up again: %v", old, err)
		}
	}
	c.WaitEqual(t)
}

func TestAnIsolatedLeaderStepsDown(t *testing.T) {
	c := harness.Start(t, 3, nil)
	old := c.WaitLeader()
	c.Isolate(old)
	c.WaitLeaderOther(old)
	check.AwaitTrue(t, "only one leader", func() bool { return c.Leader() != "" && c.Leader() != old })
	c.Heal()
	c.WaitEqual(t)
}

// failedTest pretends to have failed, and records what is logged.
type failedTest struct {
	testing.TB
	logged string
}

func (f *failedTest) Failed() bool    { return true }
func (f *failedTest) Log(args ...any) { f.logged += fmt.Sprintln(args...) }

func TestAFailedTestLearnsWhyANodeHasStopped(t *testing.T) {
	failed := &failedTest{}
	check.Bubble(t, func(t *testing.T) {
		failed.TB = t
		c := harness.Start(failed, 1, nil)
		c.Config("n1").Fatal(errors.New("its state differs"))
		c.Stop("n1")
		c.Restart("n1")
	})

	check.Contains(t, failed.logged, "n1 has stopped: its state differs")
}
