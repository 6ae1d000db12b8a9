package membership

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// changeFails is a disk on which the next write of a membership change fails.
type changeFails struct {
	*harness.MemDisk
	next *atomic.Bool
}

func (d changeFails) OpenLog(dir string) (cluster.Log, error) {
	log, err := d.MemDisk.OpenLog(dir)
	return changeFailsLog{log, d.next}, err
}

type changeFailsLog struct {
	cluster.Log
	next *atomic.Bool
}

func (l changeFailsLog) StoreLogs(entries []*raft.Log) error {
	if entries[0].Type == raft.LogConfiguration && l.next.CompareAndSwap(true, false) {
		return errors.New("the disk fails once")
	}
	return l.Log.StoreLogs(entries)
}

// The leader cannot write the removal of a node to its log. Raft would continue without that node, leaving
// the leader alone in the cluster. If another node was down, there would be no leader.
func TestARemovalThatIsNotWritten(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks, fails := harness.MemDisks{}, &atomic.Bool{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Disk = changeFails{disks[cfg.NodeID], fails}
		})
		c.WaitRegistered(t)
		c.WaitReady(t)
		old := c.WaitLeader()
		others := c.Followers(old)
		fails.Store(true)
		if err := c.Node(old).Remove(harness.Within(t, 100*time.Millisecond), others[1], false); err == nil || fails.Load() {
			t.Fatalf("Remove = %v and the planned failure is pending: %t; want an error and false",
				err, fails.Load())
		}
		harness.MustCreate(t, c.Node(c.WaitLeaderOther(old)), harness.LinkTo("http://example.com/"))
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
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, harness.Heartbeat)
		c.WaitRegistered(t)
		disks.Fill(harness.DiskCompletelyFull, c.Up()...)
		for _, id := range c.Up() {
			harness.WaitDiskFull(t, c.Node(id), true)
		}
		check.AwaitTrue(t, "a refusal", func() bool {
			return errors.Is(c.Node("n1").Remove(harness.Patient(t), "n2", false), cluster.ErrDiskFull)
		})
		disks.Fill(harness.DiskRoomy, c.Up()...)
		c.WaitReady(t)
		if role, err := c.Role(t, "n2"); role != harness.Voter {
			t.Errorf("n2 is %s, %v; want %q", role, err, harness.Voter)
		}
	})
}

// The first start of a cluster fails half-way: raft has stored its term, but not the members. The
// next start forms the cluster.
func TestAFormationThatIsNotWritten(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks, fails := harness.MemDisks{}, &atomic.Bool{}
		fails.Store(true)
		c := harness.New(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Disk = changeFails{disks[cfg.NodeID], fails}
		})
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Run(id)
		}
		c.WaitFatal(t, "n1", "fails once")
		c.Kill("n1")
		c.Restart("n1")
		c.CheckWrites(t)
	})
}
