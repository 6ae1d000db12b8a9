package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// badSectorDisk cannot open the tables of a checkpoint while it is failing.
type badSectorDisk struct {
	vfs.FS
	cluster.Disk
	failing *atomic.Bool
}

func (d badSectorDisk) Files() vfs.FS { return d }

func (d badSectorDisk) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if d.failing.Load() && strings.HasSuffix(name, ".sst") && !strings.Contains(name, "state-000001") {
		return nil, syscall.EIO
	}
	return d.FS.Open(name, opts...)
}

// flipBits changes a bit in one block of each table of a stopped node.
func flipBits(t *testing.T, dir string, block func(*sstable.Layout) (at uint64, ok bool)) {
	t.Helper()
	options := &pebble.Options{FS: vfs.Default}
	options.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	options.EnsureDefaults()

	for _, path := range check.Must(filepath.Glob(filepath.Join(dir, "state", "*", "*.sst"))) {
		content := check.Must(os.ReadFile(path))
		table := check.Must(sstable.NewMemReader(content, options.MakeReaderOptions()))
		at, ok := block(check.Must(table.Layout()))
		check.NoError(t, table.Close())

		if ok {
			content[at] ^= 1
			check.NoError(t, os.WriteFile(path, content, 0o600))
		}
	}
}

func inFilter(l *sstable.Layout) (uint64, bool) { return l.Filter[0].Offset, true }

// inLinks chooses rows that a start does not read.
func inLinks(l *sstable.Layout) (uint64, bool) { return l.Data[len(l.Data)/2].Offset, len(l.Data) > 10 }

// withLinksInFiles returns a cluster whose logs lack their beginning, and its links.
func withLinksInFiles(t *testing.T, nodes int, tune func(*cluster.Config)) (*harness.Cluster, map[string]string) {
	c := harness.Start(t, nodes, func(cfg *cluster.Config) {
		harness.ShortLog(cfg)
		tune(cfg)
	})
	c.WaitNewestCommands(t)

	made := map[string]string{}
	c.WaitSnapshot(t, made, c.Up()...)
	c.WaitSnapshot(t, made, c.Up()...)
	return c, made
}

func reportOf(t *testing.T, c *harness.Cluster, id string) (report *cluster.Report) {
	t.Helper()
	check.AwaitTrue(t, "the report of "+id, func() bool {
		for _, n := range c.Status(t).Nodes {
			if n.ID == id {
				report = n.Report
			}
		}
		return report != nil
	})
	return report
}

// Neither of two voters could rejoin, so the repair must not need the other one.
func TestP13_ANodeWithAnUnreadableFileSendsRowsAndWarnsUntilItsRestart(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var failing atomic.Bool
		var disks harness.SizedDisks
		c, made := withLinksInFiles(t, 1, func(cfg *cluster.Config) {
			if disk := disks.Of(cfg.NodeID); cfg.NodeID == "n1" {
				cfg.Disk = badSectorDisk{disk, disk, &failing}
			}
		})

		failing.Store(true)
		c.RunJoining("n2", nil)
		c.WaitRole(t, "n2", harness.Voter)
		c.CheckLinks(t, made)
		check.NoError(t, c.Fatal("n1"))
		check.Contains(t, reportOf(t, c, "n1").Damage, syscall.EIO.Error())
		check.Equal(t, reportOf(t, c, "n2").Damage, "")

		// Without room for new files, the node starts with the old ones.
		failing.Store(false)
		c.Stop("n1")
		disks.Fill(harness.DiskFull, "n1")
		c.Restart("n1")
		disks.Fill(harness.DiskRoomy, "n1")
		check.Equal(t, reportOf(t, c, "n1").RewriteFailed, true)
		check.Contains(t, reportOf(t, c, "n1").Damage, "to write the state again")

		c.Stop("n1")
		c.Restart("n1")
		check.Equal(t, reportOf(t, c, "n1").Damage, "")
		c.CheckLinks(t, made)
		c.WaitEqual(t)
	})
}

// A damaged bloom filter stops a lookup, but no scan.
func TestEachRepairSeesADamagedFilter(t *testing.T) {
	type links = map[string]string
	for name, test := range map[string]struct {
		nodes  int
		repair func(*testing.T, *harness.Cluster, links)
	}{
		"a restart": {1, func(t *testing.T, c *harness.Cluster, _ links) {
			_, err := c.TryRun(c.Config("n1"))
			check.ErrorIs(t, err, store.ErrCorrupt)
			c.Restart("n1")
		}},
		"the only member": {1, func(t *testing.T, c *harness.Cluster, _ links) {
			damage := repairNode(t, c.Config("n1"))
			check.Contains(t, damage.Problem, "all rows are intact")
			check.Equal(t, damage.Lossy, false)
			check.Equal(t, harness.Stats(t, c.Restart("n1")).Burned, 0)
		}},
		"a survivor": {2, func(t *testing.T, c *harness.Cluster, _ links) {
			c.Kill("n2")
			check.Contains(t, repairNode(t, c.Config("n1")).Problem, "all rows are intact")
			c.Restart("n1")
		}},
		"a rejoin": {3, func(t *testing.T, c *harness.Cluster, made links) {
			c.Net.Up("n1")
			rejoins(t, c, "n1", made)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c, made := withLinksInFiles(t, test.nodes, func(*cluster.Config) {})
				c.WaitEqual(t)
				c.Stop("n1")
				flipBits(t, c.Dir("n1"), inFilter)

				test.repair(t, c, made)
				c.CheckLinks(t, made)
				c.CheckWrites(t)
				check.Equal(t, reportOf(t, c, "n1").Damage, "")
			})
		})
	}
}

// Otherwise the recovery would burn keys, and leave a node that stops again.
func TestARecoverySeesTheDamagedRowsOfASurvivor(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, made := withLinksInFiles(t, 2, func(*cluster.Config) {})
		linked(t, c.Node("n1"), 50)
		c.WaitSnapshot(t, made, "n1")
		c.Stop("n1")
		c.Kill("n2")
		flipBits(t, c.Dir("n1"), inLinks)

		// The first file of the log still has the entries that raft has deleted.
		check.Contains(t, repairNode(t, c.Config("n1")).Problem, "the repair rebuilds it from the log")
		c.Restart("n1")
		c.CheckLinks(t, made)
	})
}
