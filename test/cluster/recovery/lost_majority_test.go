package recovery

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// After a recovery, the survivor could reuse keys or terms of the lost majority. A recovery burns keys and skips
// terms.
//
// A majority is lost for good. The survivor continues alone with its state. No key is issued twice, although
// the survivor does not know which keys were issued last. If the lost nodes return, they are refused; with
// empty data directories they can join again.
func TestRecoveryFromALostMajority(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.BufferMin, cfg.BufferMax = 100, 1000
		})
		leader := c.WaitLeader()
		survivor, other := c.Followers(leader)[0], c.Followers(leader)[1]
		issued := harness.NewKeyring(t)
		take := func(id string, count int) {
			t.Helper()
			issued.Add(id, harness.List(harness.MustTake(t, c.Node(id), count))...)
		}
		known := harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/known"))
		take(leader, 50)
		c.WaitEqual(t)

		c.Isolate(survivor)
		for range 20 {
			take(leader, 2000) // leased directly from the log, which the survivor does not receive
		}
		for _, id := range []string{survivor, leader, other} {
			c.Kill(id)
		}
		c.Heal()
		<-time.After(time.Second) // the killed nodes are closed by then
		recovered := harness.Recover(t, c.Config(survivor))
		if len(recovered.Members) != 1 || recovered.Members[0].ID != survivor {
			t.Fatalf("recovered: got %+v, want 1 member and Members[0].ID = %q",
				recovered, survivor)
		}
		if recovered.LastTerm < 1000 {
			t.Errorf("recovered in term %d, which the lost nodes could reach, too; want at least 1000",
				recovered.LastTerm)
		}

		c.Restart(survivor)
		c.WaitLeader()
		_, link, err := c.Node(survivor).Link(harness.Patient(t), cluster.Linearizable, known)
		if want := "http://example.com/known"; err != nil || link.Url != want {
			t.Errorf("got %v, %v; want Url = %q and no error", link, err, want)
		}
		for range 20 {
			take(survivor, 2000)
		}

		c.Restart(leader)
		<-time.After(10 * time.Second)
		if err := c.Fatal(leader); !errors.As(err, new(*cluster.RefusedError)) {
			t.Errorf("the lost %s came back with its data: got %v, want a *cluster.RefusedError",
				leader, err)
		}
		c.Kill(leader)
		c.Wipe(leader)
		delete(disks, leader)
		c.RunJoining(leader, nil)
		c.CheckWrites(t)
		take(leader, 2000)
		c.Wipe(other)
		delete(disks, other)
		c.Run(other) // with its old flags
		c.WaitRole(t, other, harness.Voter)
		c.CheckWrites(t)
	})
}

// The survivor has received the state of the others, but not the log entries before it, so its state is ahead
// of its log. The recovery's entry must follow the state.
func TestRecoveryOfAStateAheadOfItsLog(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.SnapshotInterval = time.Hour
			cfg.SnapshotThreshold = 1000
			cfg.TrailingLogs = 1
			cfg.BufferMin, cfg.BufferMax = 100, 1000
		})
		leader := c.WaitLeader()
		survivor, other := c.Followers(leader)[0], c.Followers(leader)[1]
		c.WaitEqual(t)
		c.Isolate(survivor)
		write := func(count int) {
			for range count {
				harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
			}
		}
		write(20)
		if err := c.Node(leader).Snapshot(); err != nil {
			t.Fatal(err)
		}
		write(40)
		newest := c.Node(leader).Machine().Applied()
		c.Net.Delay(leader, survivor, 500*time.Millisecond) // first, or the log could follow the state at once
		c.Net.HealBoth(leader, survivor)
		c.Net.HealBoth(other, survivor)
		check.Await(t, "the state", func() error {
			if at := c.Node(survivor).Machine().Applied(); at < newest-1 {
				return fmt.Errorf("the node is at log index %d", at)
			}
			return nil
		})
		c.Isolate(survivor)
		issued := harness.NewKeyring(t)
		for range 3 {
			issued.Add(leader, harness.List(harness.MustTake(t, c.Node(leader), 2000))...)
		}
		for _, id := range []string{survivor, leader, other} {
			c.Kill(id)
		}
		c.Heal()
		c.Net.Delay(leader, survivor, 0)
		<-time.After(time.Second)
		if log, _ := disks[survivor].Log.LastIndex(); log >= newest {
			t.Fatalf("the log ends at %d, the state at %d", log, newest)
		}
		if found := harness.Recover(t, c.Config(survivor)); found.LastIndex <= newest {
			t.Errorf("the last entry is %d, want %d", found.LastIndex, newest)
		}
		c.Restart(survivor)
		c.WaitLeader()
		for range 10 {
			issued.Add(survivor, harness.List(harness.MustTake(t, c.Node(survivor), 2000))...)
			<-time.After(time.Second)
		}
		if nodes, err := c.Node(survivor).Machine().Nodes(); err != nil || len(nodes) != 1 {
			t.Errorf("the nodes are %v, %v; want 1 node and no error", nodes, err)
		}
	})
}

// The survivor had missed many entries. A lost node that returns with a longer log is still refused, and the
// survivor does not follow it.
func TestALostNodeWithALongerLogIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.RareHeartbeats(cfg)
		})
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		survivor := c.Followers(leader)[0]
		c.WaitEqual(t)
		c.Isolate(survivor)
		for range 100 {
			harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/lost"))
		}
		all := c.Up()
		for _, id := range all {
			c.Kill(id)
		}
		c.Heal()
		<-time.After(time.Second) // the killed nodes are closed by then
		harness.Recover(t, c.Config(survivor))
		c.Restart(survivor)
		c.WaitLeader()
		key := harness.MustCreate(t, c.Node(survivor), harness.LinkTo("http://example.com/since"))
		c.Restart(leader)
		<-time.After(time.Minute)
		if err := c.Fatal(survivor); err != nil {
			t.Errorf("the survivor has failed: %v", err)
		}
		want := "http://example.com/since"
		if _, link, err := c.Node(survivor).Link(harness.Patient(t), cluster.Linearizable, key); err != nil || link.Url != want {
			t.Errorf("a link that the survivor acknowledged: got %v, %v; want Url = %q and no error",
				link, err, want)
		}
	})
}

// logHook calls a function when a line that contains text is logged.
type logHook struct {
	text string
	act  func()
}

func (h logHook) Write(line []byte) (int, error) {
	if strings.Contains(string(line), h.text) {
		h.act()
	}
	return len(line), nil
}

// olderFounder is a disk that stores the first entry without the founders' disks, like releases up to 0.11.0.
type olderFounder struct{ cluster.Disk }

func (d olderFounder) OpenLog(dir string) (cluster.Log, error) {
	log, err := d.Disk.OpenLog(dir)
	return olderFoundersLog{log}, err
}

type olderFoundersLog struct{ cluster.Log }

func (l olderFoundersLog) StoreLogs(entries []*raft.Log) error {
	if entries[0].Index == 1 {
		entries[0].Extensions = nil
	}
	return l.Log.StoreLogs(entries)
}

// The survivor's own row in the table of nodes has never reached it.
func TestRecoveryOfANodeThatIsNotRegistered(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		var c *harness.Cluster
		slow := logHook{"cluster formed", func() { // the first leader gets no response from n3
			for _, other := range []string{"n1", "n2"} {
				c.Net.Delay("n3", other, 1100*time.Millisecond)
			}
		}}
		c = harness.New(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.BufferMin, cfg.BufferMax = 100, 1000
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: slow})
			if cfg.NodeID == "n1" {
				cfg.Disk = olderFounder{cfg.Disk}
			}
			if cfg.NodeID == "n3" { // prevents n3 from becoming the first leader
				cfg.Heartbeat, cfg.Election = 5*time.Second, 5*time.Second
			}
		})
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Run(id)
		}
		m := c.Node("n3").Machine()
		check.AwaitTrue(t, "the first state", func() bool { return m.ClusterID() != "" })
		c.Isolate("n3")
		if row, err := m.Node("n3"); row != nil || err != nil {
			t.Fatalf("the node is registered: got %v, %v; want nil and no error", row, err)
		}
		<-time.After(5 * time.Second)
		leader := c.WaitLeaderOther("n3")
		issued := harness.NewKeyring(t)
		for range 3 {
			issued.Add(leader, harness.List(harness.MustTake(t, c.Node(leader), 2000))...)
		}
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Kill(id)
		}
		c.Heal()
		<-time.After(time.Second)
		harness.Recover(t, c.Config("n3"))
		c.Restart("n3")
		c.WaitLeader()
		for range 10 {
			issued.Add("n3", harness.List(harness.MustTake(t, c.Node("n3"), 2000))...)
		}
	})
}

func TestRecoveryIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 1, disks.Tune)
		c.WaitLeader()
		if _, err := cluster.OpenStopped(c.Config("n1")); err == nil {
			t.Error("recovered a running node")
		}
		c.Kill("n1")
		<-time.After(time.Second)
		stopped, err := cluster.OpenStopped(c.Config("n1"))
		if err != nil {
			t.Fatal(err)
		}
		if err := stopped.Recover(cluster.Floors{}); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("recovered the only member: got %v, want ErrRefused", err)
		}
		if err := stopped.Close(); err != nil {
			t.Fatal(err)
		}
		empty := c.Config("n1")
		empty.DataDir += "-empty"
		if _, err := cluster.OpenStopped(empty); err == nil {
			t.Error("recovered an empty directory")
		}
		c.Restart("n1")
		c.WaitLeader()
	})
}

// An admin knows that the disk of the only node was rolled back.
func TestAFloorRecoversTheOnlyMember(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, issued := harness.Start(t, 1, nil), harness.NewKeyring(t)
		c.Stop("n1")
		old := c.Config("n1")
		old.DataDir += "-old"
		if err := os.CopyFS(old.DataDir, os.DirFS(c.Dir("n1"))); err != nil {
			t.Fatal(err)
		}
		issued.Add("before", harness.List(harness.MustTake(t, c.Run("n1"), 100))...)
		c.Stop("n1")
		stopped, err := cluster.OpenStopped(old)
		if err == nil {
			err = errors.Join(stopped.Recover(cluster.Floors{Auto: true}), stopped.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		issued.Add("after", harness.List(harness.MustTake(t, c.RunWith(old), 100))...)
	})
}
