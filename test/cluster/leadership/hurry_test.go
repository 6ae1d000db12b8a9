package leadership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Entries overlap between distant nodes, so a release can wait in raft's queue, where no follower has it yet.
func TestP7_ATransferBehindASlowWriteLosesNoKey(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 40*time.Millisecond, 0)
		old := c.Node(c.WaitLeader())
		to := c.Followers(old.ID())[1]
		for range 20 { // the leader learns that entries may overlap
			harness.MustCreate(t, old, harness.LinkTo("http://example.com/"))
		}
		time.Sleep(2 * time.Second)
		disks[old.ID()].Slow(4 * time.Second)
		go write(t, old)
		time.Sleep(50 * time.Millisecond)
		if err := old.Transfer(harness.Patient(t), to); err != nil || c.WaitLeaderOther(old.ID()) != to {
			t.Errorf("%q leads after %v, want %q and no error", c.Leader(), err, to)
		}
		cure(c, disks)
		if lost := harness.Stats(t, c.Node(to)).Lost; lost > 1 { // that of the link
			t.Errorf("%d keys are lost, want at most 1", lost)
		}
	})
}
