package storage

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A node with a full disk hears from the leader but stores nothing. When there is free space again, it
// becomes ready only after it has caught up.
func TestANodeCatchesUpAfterAFullDiskBeforeItIsReady(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, cluster.DefaultHeartbeat)
		leader := c.WaitLeader()
		full := c.Followers(leader)[0]
		disks.Fill(harness.DiskCompletelyFull, full)
		harness.WaitDiskFull(t, c.Node(full), true)
		key := harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
		<-time.After(2 * time.Minute)
		disks.Fill(harness.DiskRoomy, full)
		check.AwaitTrue(t, "ready", func() bool { return harness.IsReady(c.Node(full)) })
		if _, err := c.Node(full).Machine().Link(key); err != nil {
			t.Errorf("%s is ready: %v", full, err)
		}
	})
}

// A removed and emptied node joins again through a member that has not stored the removal, because its disk
// is full. The node retries until that member has caught up.
func TestAJoinerWaitsForAMemberThatLags(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 5, cluster.DefaultHeartbeat)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		full, again := c.Followers(leader)[0], c.Followers(leader)[1]
		disks.Fill(harness.DiskCompletelyFull, full)
		harness.WaitDiskFull(t, c.Node(full), true)
		c.Remove(t, again)
		c.Wipe(again)
		cfg := c.Config(again)
		cfg.InitialCluster, cfg.Join = nil, []string{harness.Addr(full)}
		c.RunWith(cfg)
		<-time.After(time.Minute)
		disks.Fill(harness.DiskRoomy, full)
		c.WaitRole(t, again, harness.Voter)
		if err := c.Fatal(again); err != nil {
			t.Error(err)
		}
	})
}
