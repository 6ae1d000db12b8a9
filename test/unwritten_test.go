package test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/harness"
)

// changeFails is a disk on which the next write of a membership change fails.
type changeFails struct {
	*memDisk
	next *atomic.Bool
}

func (d changeFails) OpenLog(string) (cluster.Log, error) {
	return changeFailsLog{&memLog{d.log, d.memDisk}, d.next}, nil
}

type changeFailsLog struct {
	*memLog
	next *atomic.Bool
}

func (l changeFailsLog) StoreLogs(entries []*raft.Log) error {
	if entries[0].Type == raft.LogConfiguration && l.next.CompareAndSwap(true, false) {
		return errors.New("the disk fails once")
	}
	return l.memLog.StoreLogs(entries)
}

// The leader cannot write the removal of a node to its log. Raft would continue without that node, leaving
// the leader alone in the cluster. If another node was down, there would be no leader.
func TestARemovalThatIsNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks, fails := memDisks{}, &atomic.Bool{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.tune(cfg)
			cfg.Disk = changeFails{disks[cfg.NodeID], fails}
		})
		awaitRegistered(t, c)
		old := c.WaitLeader()
		others := c.Followers(old)
		fails.Store(true)
		if err := c.Node(old).Remove(within(t, 100*time.Millisecond), others[1], false); err == nil || fails.Load() {
			t.Fatalf("removed: %v", err)
		}
		mustCreate(t, c.Node(c.WaitLeaderOther(old)), linkTo("http://example.com/"))
		<-time.After(time.Second)
		if c.Fatal(old) != nil { // a supervisor restarts the process
			c.Kill(old)
			c.Restart(old)
		}
		c.WaitEqual(t)
		c.Kill(others[0])
		<-time.After(time.Minute)
		if c.Leader() == "" {
			t.Errorf("%s and %s are healthy, but neither leads", old, others[1])
		}
	})
}

// On full disks a removal is refused at once and has no effect.
func TestARemovalOnFullDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, disks := onDisks(t, 3, harness.Heartbeat)
		awaitRegistered(t, c)
		disks.fill(diskSpent, c.Up()...)
		for _, id := range c.Up() {
			complains(t, c.Node(id), true)
		}
		check.AwaitTrue(t, "a refusal", func() bool {
			return errors.Is(c.Node("n1").Remove(patient(t), "n2", false), cluster.ErrDiskFull)
		})
		disks.fill(diskRoomy, c.Up()...)
		allReady(t, c)
		if role, err := roleOf(t, c, "n2"); role != voter {
			t.Errorf("n2 is %s, %v", role, err)
		}
	})
}

// The first start of a cluster fails half-way: raft has stored its term, but not the members. The
// next start forms the cluster.
func TestAFormationThatIsNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks, fails := memDisks{}, &atomic.Bool{}
		fails.Store(true)
		c := harness.New(t, 3, func(cfg *cluster.Config) {
			disks.tune(cfg)
			cfg.Disk = changeFails{disks[cfg.NodeID], fails}
		})
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Run(id)
		}
		awaitFatal(t, c, "n1", "fails once")
		c.Kill("n1")
		c.Restart("n1")
		works(t, c)
	})
}
