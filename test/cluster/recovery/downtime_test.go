package recovery

import (
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// maxDowntime stands for the hour.
const maxDowntime = 20 * time.Second

// startWithOrders starts a cluster that has a small key space, and asks after maxDowntime.
func startWithOrders(t *testing.T, nodes int) *harness.Cluster {
	c := harness.Start(t, nodes, func(cfg *cluster.Config) { cfg.MaxDowntime = maxDowntime })
	c.WaitNewestCommands(t)
	harness.MustCreateKeyspace(t, c.Node("n1"), sixDigits("orders"))
	return c
}

// powerCut kills all nodes. After a long downtime, it calls meanwhile for each, and starts them again.
func powerCut(t *testing.T, c *harness.Cluster, meanwhile func(id string)) {
	all := c.Up()
	for _, id := range all {
		c.Kill(id)
	}

	time.Sleep(2 * maxDowntime)
	for _, id := range all {
		meanwhile(id)
	}
	for _, id := range all {
		c.Restart(id)
	}
	c.WaitReady(t)
}

func takeOrder(t *testing.T, n *cluster.Node, key string) error {
	request := cluster.TakeRequest{Keyspace: "orders", Count: 1}
	if key != "" {
		request.Idempotency = harness.Idem(key)
	}
	_, err := n.TakeKeys(harness.Patient(t), request)
	return err
}

func TestP1_APowerCutCostsOneCommand(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithOrders(t, 3)
		powerCut(t, c, func(string) {})

		// The pause shows before any client writes, and outlasts its leader.
		first := c.WaitLeader()
		check.Equal(t, c.Node(first).Machine().Pause() != nil, true)
		c.Kill(first)
		c.Restart(first)
		for _, id := range c.Up() {
			check.ErrorIs(t, takeOrder(t, c.Node(id), ""), fsm.ErrKeyspaceSuspended)
			check.Error(t, takeOrder(t, c.Node(id), "morning"), "kgs cluster resume")
			harness.MustTake(t, c.Node(id), 1)
		}

		follower := c.Node(c.Followers(c.WaitLeader())[0])
		check.Equal(t, check.Must(follower.Resume(harness.Patient(t), nil)).WasPaused, true)
		check.NoError(t, takeOrder(t, follower, "morning"), takeOrder(t, follower, ""))
		check.Equal(t, check.Must(follower.Keyspace(harness.Patient(t), cluster.Linearizable, "orders")).Burned, uint64(0))
	})
}

func TestAnOrdinaryDayAsksNothing(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithOrders(t, 3)
		all := c.Up()

		// The cluster idles, and then all nodes restart at once. Its empty entries are no changes.
		before := check.Must(c.Node(c.WaitLeader()).Machine().State())
		time.Sleep(2 * maxDowntime)
		after := check.Must(c.Node(c.WaitLeader()).Machine().State())
		check.Equal(t, after.ChangeIndex, before.ChangeIndex)
		if empty := after.EmptyEntries - before.EmptyEntries; empty < 15 || empty > 21 {
			t.Errorf("%d empty entries in twice the limit, want about 20", empty)
		}
		for _, id := range all {
			c.Kill(id)
		}
		for _, id := range all {
			c.Restart(id)
		}
		check.NoError(t, takeOrder(t, c.Node("n1"), ""))

		// No majority exists for a long time, but no process restarts.
		for _, id := range all {
			c.Isolate(id)
		}
		time.Sleep(2 * maxDowntime)
		c.Heal()
		check.NoError(t, takeOrder(t, c.Node("n1"), ""))
	})
}

func TestP1_ARollbackOfAllDisksRepeatsNoKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithOrders(t, 3)
		snapshots := map[string]string{}
		powerCut(t, c, func(id string) {
			snapshots[id] = t.TempDir()
			check.NoError(t, os.CopyFS(snapshots[id], os.DirFS(c.Dir(id))))
		})
		check.Must(c.Node("n1").Resume(harness.Patient(t), nil))
		inUse, _ := harness.MustTakeOf(t, c.Node("n1"), "orders", 1000)

		powerCut(t, c, func(id string) {
			check.NoError(t, os.RemoveAll(c.Dir(id)))
			check.NoError(t, os.CopyFS(c.Dir(id), os.DirFS(snapshots[id])))
		})
		check.ErrorIs(t, takeOrder(t, c.Node("n1"), ""), fsm.ErrKeyspaceSuspended)

		// A mistaken resume lets the leader fill its buffer.
		leader := c.WaitLeader()
		followers := c.Followers(leader)
		n := c.Node(followers[0])
		check.Must(n.Resume(harness.Patient(t), nil))
		check.NoError(t, takeOrder(t, n, ""))
		harness.MustTake(t, n, 1)

		// The absent node may have newer data.
		c.Stop(followers[1])
		_, err := n.ResumeRolledBack(harness.Patient(t), cluster.Floors{}, harness.Idem("rollback"))
		check.ErrorIs(t, err, cluster.ErrRefused)
		check.Contains(t, err.Error(), followers[1]+" does not answer")
		check.Contains(t, err.Error(), "kgs cluster recover")

		// A retry burns nothing more.
		c.Restart(followers[1])
		c.WaitHealthy(t)
		first := check.Must(n.ResumeRolledBack(harness.Patient(t), cluster.Floors{}, harness.Idem("rollback")))
		retry := check.Must(n.ResumeRolledBack(harness.Patient(t), cluster.Floors{}, harness.Idem("rollback")))
		check.Equal(t, retry.Index, first.Index)
		check.Equal(t, len(c.Status(t).Nodes), 3)

		// Even the large key space issues no key from before the declaration.
		key := harness.List(harness.MustTake(t, n, 1))[0]
		perm, _, err := n.Machine().Space(fsm.DefaultKeyspace)
		check.NoError(t, err)
		if position, _ := perm.Position(key); position < 1_000_000_000 {
			t.Errorf("the next key has the position %d, want one above the margin", position)
		}

		checkSuspended(t, n, "orders")
		harness.MustResume(t, n, "orders", inUse...)
		keys, _ := harness.MustTakeOf(t, n, "orders", 20_000)
		issued := harness.NewKeyring(t)
		issued.Add("before the rollback", inUse...)
		issued.Add("after it", keys...)
	})
}

// The recovered node idles, and so has the longer log, but the others have more changes.
func TestEmptyEntriesWinNoSplitBrain(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithOrders(t, 3)
		time.Sleep(maxDowntime)
		for _, id := range c.Up() {
			c.Stop(id)
		}
		harness.Recover(t, c.Config("n1"))

		alone := c.Restart("n1")
		time.Sleep(6 * maxDowntime)
		harness.MustCreate(t, alone, harness.AliasTo("alone", "http://example.com/"))
		c.Stop("n1")

		c.Restart("n2")
		majority := c.Restart("n3")
		for range 30 {
			harness.MustCreate(t, majority, harness.LinkTo("http://example.com/"))
		}

		_, _ = c.TryRun(c.Config("n1")) // it may be refused while it starts
		c.WaitFatal(t, "n1", "a recovery has split the cluster")
		harness.MustCreate(t, majority, harness.LinkTo("http://example.com/"))
	})
}

// startWithClocks is startWithOrders with clocks that are off by the returned offset.
func startWithClocks(t *testing.T, nodes int) (*harness.Cluster, *atomic.Int64) {
	offset := new(atomic.Int64)
	c := harness.Start(t, nodes, func(cfg *cluster.Config) {
		cfg.MaxDowntime = maxDowntime
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
	})
	c.WaitNewestCommands(t)
	harness.MustCreateKeyspace(t, c.Node("n1"), sixDigits("orders"))
	return c, offset
}

func TestP1_ALateClockAtBootHidesNoDowntime(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, offset := startWithClocks(t, 3)
		all := c.Up()
		for _, id := range all {
			c.Kill(id)
		}
		time.Sleep(2 * maxDowntime)

		// The nodes boot with yesterday's time, and NTP corrects it before they find each other.
		offset.Store(int64(-24 * time.Hour))
		for _, id := range all {
			c.Isolate(id)
			c.Restart(id)
		}
		offset.Store(0)
		time.Sleep(maxDowntime)
		c.Heal()

		c.WaitReady(t)
		check.ErrorIs(t, takeOrder(t, c.Node("n1"), ""), fsm.ErrKeyspaceSuspended)
	})
}

// While a machine sleeps, its clock advances, but the uptime of its processes does not.
func TestSuspendedMachinesAskNothing(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, offset := startWithClocks(t, 3)
		for _, id := range c.Up() {
			c.Isolate(id)
		}
		time.Sleep(maxDowntime / 2)
		offset.Store(int64(8 * time.Hour))
		c.Heal()

		check.NoError(t, takeOrder(t, c.Node("n1"), ""))
	})
}

// A node that was down all day hears the leader, but gets none of today's entries before the others are rolled back.
// Yesterday's last stamp is from the term of that leader.
func TestP1_ALaggingNodeHidesNoRollback(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithOrders(t, 3)
		leader := c.WaitLeader()
		followers := c.Followers(leader)
		rolledBack, lagging := followers[0], followers[1]

		// The lagging node has the longer log, so it will lead.
		snapshot := t.TempDir()
		c.Stop(rolledBack)
		check.NoError(t, os.CopyFS(snapshot, os.DirFS(c.Dir(rolledBack))))
		check.NoError(t, takeOrder(t, c.Node(leader), "yesterday"))
		c.Net.CutBoth(lagging, rolledBack)
		c.Restart(rolledBack)
		c.WaitEqual(t)
		c.Kill(lagging)

		time.Sleep(2 * maxDowntime)
		for range 50 {
			harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
		}

		c.Net.DropLarge(leader, lagging)
		c.Restart(lagging)
		time.Sleep(time.Second)
		c.Kill(leader)
		c.Stop(rolledBack)
		c.Heal()

		check.NoError(t, os.RemoveAll(c.Dir(rolledBack)))
		check.NoError(t, os.CopyFS(c.Dir(rolledBack), os.DirFS(snapshot)))
		c.Restart(rolledBack)
		check.ErrorIs(t, takeOrder(t, c.Node(lagging), ""), fsm.ErrKeyspaceSuspended)
	})
}
