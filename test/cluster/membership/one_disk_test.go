package membership

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A vote, a connection and a formation each belong to one disk, and not to a later one with its id or address.

// pickyDisk refuses log entries of some types while it is told to.
type pickyDisk struct {
	*harness.MemDisk
	dislikes []raft.LogType
	refuses  atomic.Bool
	refused  atomic.Bool
}

func (d *pickyDisk) OpenLog(dir string) (cluster.Log, error) {
	log, err := d.MemDisk.OpenLog(dir)
	return pickyLog{log, d}, err
}

type pickyLog struct {
	cluster.Log
	disk *pickyDisk
}

func (l pickyLog) StoreLogs(entries []*raft.Log) error {
	isDisliked := func(entry *raft.Log) bool { return slices.Contains(l.disk.dislikes, entry.Type) }
	if l.disk.refuses.Load() && slices.ContainsFunc(entries, isDisliked) {
		l.disk.refused.Store(true)
		return errors.New("the disk refuses the entry")
	}
	return l.Log.StoreLogs(entries)
}

func TestP1_AVoteIsNotRepeatedToAnotherNodeAtTheAddress(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		voterDisk := &pickyDisk{dislikes: []raft.LogType{raft.LogCommand, raft.LogNoop}}
		dns := &names{at: map[string]string{}}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Network = named{cfg.Network, dns}
			if cfg.NodeID == "n3" && voterDisk.MemDisk == nil {
				voterDisk.MemDisk = disks["n3"]
			}
			if cfg.NodeID == "n3" {
				cfg.Disk = voterDisk
			}
		})
		n1 := c.TransferTo(t, "n1")
		time.Sleep(time.Second)

		// n1 gets the longest log, and wins the next term. n3 has voted, but stores no entry of that term.
		c.Kill("n2")
		c.Isolate("n1")
		harness.Create(harness.Within(t, time.Second), n1, harness.LinkTo("http://example.com/"), nil)
		voterDisk.refuses.Store(true)
		c.Net.HealBoth("n1", "n3")
		check.AwaitTrue(t, "n1 leads again", voterDisk.refused.Load)
		won := harness.Term(t, n1)
		c.Kill("n1")
		c.Kill("n3")
		voterDisk.refuses.Store(false)

		// n2 knows nothing of that term, and campaigns first, from the address of n1.
		patient := c.Config("n3")
		harness.RareHeartbeats(&patient)
		c.RunWith(patient)

		moved := c.Config("n2")
		moved.ClusterAddr = "n2:9081"
		moved.ClusterAdvertise = harness.Addr("n1")
		dns.put(moved.ClusterAdvertise, moved.ClusterAddr)
		c.RunWith(moved)
		c.WaitLeader()

		// n2 would have written its first entry in the term of n1.
		for index := range check.Must(disks["n2"].Log.LastIndex()) {
			var entry raft.Log
			check.NoError(t, disks["n2"].Log.GetLog(index+1, &entry))
			check.NotEqual(t, entry.Term, won)
		}
	})
}

// n3 stops with the first member list, but without the entry that fills the table of nodes.
func TestP1_AClusterIsNotFormedAgainWithAnEmptiedFounder(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		earlyDisk := &pickyDisk{dislikes: []raft.LogType{raft.LogCommand}}
		earlyDisk.refuses.Store(true)
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.RareHeartbeats(cfg)
			switch cfg.NodeID {
			case "n1": // its first entries travel one by one
				disks["n1"].Slow(10 * time.Millisecond)
			case "n3":
				earlyDisk.MemDisk = disks["n3"]
				cfg.Disk = earlyDisk
			}
		})
		c.Kill("n3")
		harness.MustCreateMany(t, c.Node("n1"), 1)
		check.Greater(t, check.Must(disks["n3"].Log.LastIndex()), 0)

		c.Wipe("n2")
		delete(disks, "n2")
		c.Split([]string{"n1"}, []string{"n2", "n3"})
		c.Run("n2")
		n3 := c.Restart("n3")
		earlyDisk.refuses.Store(false)
		check.Equal(t, n3.Machine().Applied(), 0)
		c.CheckNeverLeads(t, "n2", "n3")
	})
}
