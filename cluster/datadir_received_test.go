package cluster_test

import (
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A received snapshot explains why the log lacks the entries in it, but not later ones.
func TestALostEndOfTheLogIsNoticedAfterAReceivedSnapshot(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.TrailingLogs = 1 })
		write := func(n *cluster.Node) (index uint64) {
			for range 5 {
				o := n.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/"}}}})[0]
				if index = o.Index; o.Err != nil {
					t.Fatal(o.Err)
				}
			}
			return index
		}
		write(c.Node("n1"))
		if err := c.Node("n1").Snapshot(); err != nil {
			t.Fatal(err)
		}
		var cfg cluster.Config
		applied := write(c.RunJoining("n2", func(joining *cluster.Config) {
			joining.NonVoter = true
			cfg = *joining
		}))
		c.Stop("n2")
		log, err := raftlog.OpenFile(filepath.Join(c.Dir("n2"), "raft"))
		if err != nil {
			t.Fatal(err)
		}
		last, err := log.LastIndex()
		if err := errors.Join(err, log.DeleteRange(applied, last), log.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.TryRun(cfg); !errors.Is(err, cluster.ErrLogCorrupt) {
			t.Errorf("start: got %v, want ErrLogCorrupt", err)
		}
	})
}

// The last entries of a snapshot may be raft's own. Its receiver cannot look them up in its log.
func TestASnapshotThatEndsWithoutACommand(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) { cfg.TrailingLogs = 1 })
		leader := c.Node(c.WaitLeader())
		<-time.After(time.Second) // until all have registered
		id := c.Followers(leader.ID())[0]
		c.Stop(id)
		c.RunJoining("n4", nil) // its promotion is the last entry
		<-time.After(5 * time.Second)
		if err := leader.Snapshot(); err != nil {
			t.Fatal(err)
		}
		n := c.Restart(id)
		c.WaitEqual(t)
		<-time.After(2 * time.Second)
		if age, _ := n.Age(); age > time.Second {
			t.Errorf("it has everything, and an age of %s; want at most %v", age, time.Second)
		}
		if streams, err := filepath.Glob(filepath.Join(c.Dir(id), "snapshots", "*.data")); len(streams) > 0 || err != nil {
			t.Errorf("the restored stream is still there: got %v, %v; want no streams and no error",
				streams, err)
		}
	})
}

// At a shutdown, raft reports that the snapshot has failed, and goes on restoring it.
func TestANodeThatStopsDuringARestoreStartsAgain(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) { cfg.TrailingLogs = 1 })
		leader := c.Node(c.WaitLeader())
		<-time.After(time.Second) // until all have registered
		id := c.Followers(leader.ID())[0]
		c.Stop(id)
		for range 5 {
			if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/"}}}})[0]; o.Err != nil {
				t.Fatal(o.Err)
			}
		}
		if err := leader.Snapshot(); err != nil {
			t.Fatal(err)
		}
		cfg, restoring := c.Config(id), make(chan struct{})
		begin := sync.OnceFunc(func() { close(restoring) }) // the leader may send the snapshot again
		cfg.SlowRestores(func() {
			begin()
			<-time.After(9 * time.Second)
		}) // longer than Close waits for the leader
		c.RunWith(cfg)
		select {
		case <-restoring:
		case <-time.After(time.Minute):
			t.Fatal("no snapshot has arrived")
		}
		c.Stop(id)
		if _, err := c.TryRun(c.Config(id)); err != nil {
			t.Fatal(err)
		}
		c.WaitEqual(t)
	})
}
