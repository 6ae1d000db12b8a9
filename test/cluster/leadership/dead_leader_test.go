package leadership

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// n3 installs a snapshot of the dead leader n1 as a candidate. It must still vote for n2.
func TestACandidateForgetsADeadLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		slow := &slowArrival{release: make(chan struct{})}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.RareHeartbeats(cfg)
			harness.ManualSnapshots(cfg)
			if cfg.NodeID == "n3" && slow.FS == nil {
				slow.FS = disks["n3"].FS
				disks["n3"].FS = slow
			}
		})
		n1 := c.TransferTo(t, "n1")
		time.Sleep(10 * time.Second)

		// An append to a stopped node waits with its entries, and delivers them after the restart.
		// Let that append form first, so that it cannot contain the later links.
		c.Stop("n3")
		harness.MustCreateMany(t, n1, 1)
		time.Sleep(time.Minute)

		// n3 falls behind the start of the log, and receives a snapshot.
		for range 5 {
			harness.MustCreateMany(t, n1, 1)
		}
		check.NoError(t, n1.Snapshot())
		c.Restart("n3")
		check.AwaitTrue(t, "n3 syncs the snapshot", slow.isSyncing.Load)

		// n2 gets a longer log. Then the power fails, and n3 becomes a candidate before its sync ends.
		harness.MustCreateMany(t, n1, 1)
		c.Kill("n2")
		c.Kill("n1")
		time.Sleep(4 * time.Second)
		close(slow.release)
		time.Sleep(10 * time.Second)

		c.Net.Up("n2")
		c.Restart("n2")
		check.Equal(t, c.WaitLeader(), "n2")
	})
}

// slowArrival is a file system on which the sync of a received snapshot lasts until release is closed.
type slowArrival struct {
	vfs.FS
	isSyncing atomic.Bool
	release   chan struct{}
}

func (s *slowArrival) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := s.FS.Create(name, category)
	if err == nil && strings.Contains(name, "arriving-") {
		file = arrivingFile{file, s}
	}
	return file, err
}

type arrivingFile struct {
	vfs.File
	fs *slowArrival
}

func (f arrivingFile) Sync() error {
	f.fs.isSyncing.Store(true)
	<-f.fs.release
	return f.File.Sync()
}

func (f arrivingFile) SyncData() error { return f.Sync() }
