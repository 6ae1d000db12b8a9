package storage

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// flakyLogDisk fails one read of raft's log, as a network volume may.
type flakyLogDisk struct {
	files     *vfs.MemFS
	readsLeft atomic.Int64 // the read that takes this to 0 fails
}

func (d *flakyLogDisk) Files() vfs.FS { return d.files }

func (d *flakyLogDisk) OpenLog(dir string) (cluster.Log, error) {
	failOnce := errorfs.InjectorFunc(func(op errorfs.Op) error {
		isRead := op.Kind == errorfs.OpFileRead || op.Kind == errorfs.OpFileReadAt
		if isRead && d.readsLeft.Add(-1) == 0 {
			return syscall.ESTALE
		}
		return nil
	})
	return cluster.OpenLog(errorfs.Wrap(d.files, failOnce), dir, 64<<10)
}

// Each read of the log during a start fails in turn, including those of raft's own scan.
func TestAFailedReadOfTheLogIsNoDamage(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disk := &flakyLogDisk{files: vfs.NewMem()}
		c := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.Disk = disk })
		const url = "http://example.com/"
		links := map[string]string{harness.MustCreate(t, c.Node("n1"), harness.LinkTo(url)): url}
		c.Stop("n1")

		failedInRaft := 0
		for failing := int64(1); ; failing++ {
			disk.readsLeft.Store(failing)
			_, err := c.TryRun(c.Config("n1"))
			isPastLastRead := disk.readsLeft.Swap(0) > 0
			if err == nil {
				c.Crash("n1")
			}
			if isPastLastRead {
				break
			}

			if cluster.IsPermanent(err) || errors.Is(err, cluster.ErrLogCorrupt) {
				t.Fatalf("read %d fails, and the start says %q; want an error of the disk", failing, err)
			}
			if errors.Is(err, syscall.ESTALE) && strings.HasPrefix(err.Error(), "raft:") {
				failedInRaft++
			}
		}
		check.Greater(t, failedInRaft, 0)

		c.Restart("n1")
		c.CheckLinks(t, links)
	})
}
