package membership

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// copyOfDir returns a copy of a data directory to which nobody is writing.
func copyOfDir(t *testing.T, dir string) string {
	t.Helper()
	synctest.Wait()
	to := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// onDir returns the configuration of a node that runs on another directory.
func onDir(c *harness.Cluster, id, dir string) cluster.Config {
	cfg := c.Config(id)
	cfg.DataDir = dir
	return cfg
}

// onAnotherHost starts a second process of a node at another address. It returns where its fatal error arrives.
func onAnotherHost(t *testing.T, c *harness.Cluster, id, dir string) (*cluster.Node, cluster.Config, <-chan error) {
	t.Helper()
	cfg, ended := onDir(c, id, dir), make(chan error, 1)
	cfg.ClusterAddr, cfg.Network, cfg.Fatal = harness.Addr("other"), c.Net.Node("other"), func(err error) { ended <- err }
	n, err := cluster.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n, cfg, ended
}

func noneHasEnded(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, id := range c.Up() {
		if err := c.Fatal(id); err != nil {
			t.Errorf("%s has ended: %v", id, err)
		}
	}
}

// A snapshot of a running machine is restored right after a write. The copy is of the same incarnation, so only
// its acknowledgments betray it. It stays refused when nobody who knows is left, until it rejoins.
func TestACopyOfARunningNodeStaysRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		n1 := c.TransferTo(t, "n1")
		time.Sleep(2 * time.Second)
		old := onDir(c, "n3", copyOfDir(t, c.Dir("n3")))
		c.Isolate("n2")
		const url = "http://example.com/acknowledged"
		made := map[string]string{harness.MustCreate(t, n1, harness.LinkTo(url)): url}
		time.Sleep(20 * time.Millisecond)
		c.Kill("n3")
		c.RunWith(old)
		c.WaitFatal(t, "n3", "old copy")

		c.Kill("n3")
		c.Kill("n1")
		c.Heal()
		c.RunWith(old)
		c.WaitFatal(t, "n3", "kgs cluster rejoin")
		time.Sleep(2 * time.Second)
		if leader := c.Leader(); leader != "" {
			t.Errorf(`%s leads, want ""`, leader)
		}
		c.Stop("n3")
		c.Restart("n1")
		c.WaitLeader()
		fresh, err := cluster.Rejoin(harness.Patient(t), old)
		if err != nil {
			t.Fatal(err)
		}
		c.RunWith(fresh)
		c.WaitRole(t, "n3", harness.Voter)
		c.CheckLinks(t, made)
	})
}

// A copy from the time when a node was the only member knows nobody to ask. The others tell it, however far it
// has come by itself, and it remembers whom to ask for its way back.
func TestACopyThatLeadsAloneIsTold(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.CheckWrites(t)
		old := onDir(c, "n1", copyOfDir(t, c.Dir("n1")))
		for _, id := range []string{"n2", "n3"} {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}
		c.Stop("n1")
		c.Net.CutBoth("n1", "n2")
		c.Net.CutBoth("n1", "n3")
		alone := c.RunWith(old)
		for range 50 {
			harness.MustCreate(t, alone, harness.LinkTo("http://example.com/"))
		}
		c.Heal()
		c.WaitFatal(t, "n1", "old copy")
		if _, err := alone.TakeKeys(harness.Within(t, time.Second), cluster.TakeRequest{Count: 1}); err == nil {
			t.Error("it still issues keys")
		}
		c.Stop("n1")
		fresh, err := cluster.Rejoin(harness.Patient(t), old)
		if err != nil {
			t.Fatal(err)
		}
		c.RunWith(fresh)
		c.WaitRole(t, "n1", harness.Voter)
		c.CheckWrites(t)
	})
}

// A node runs on a copy of a data directory. Its peers notice that from the progress that they have recorded for
// the node.
func TestACloneEndsAndItsOriginalStays(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		time.Sleep(2 * time.Second)
		clone, cfg, ended := onAnotherHost(t, c, "n2", copyOfDir(t, c.Dir("n2")))
		time.Sleep(3 * time.Second)
		if len(ended) == 0 {
			t.Fatal("the clone runs")
		}
		if err := <-ended; !strings.Contains(err.Error(), "is a clone") {
			t.Errorf(`got %v, want an error with "is a clone"`, err)
		}
		clone.Close()
		if _, err := cluster.Rejoin(harness.Patient(t), cfg); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("the clone asks to replace its original: got %v, want ErrRefused", err)
		}

		// The way out that the message names.
		stopped := check.Must(cluster.OpenStopped(cfg))
		stopped.DeclareCopy()
		check.NoError(t, stopped.Recover(cluster.Floors{}), stopped.Close())
		own, _, _ := onAnotherHost(t, c, "n2", cfg.DataDir)
		c.Stop("n2")
		harness.MustCreate(t, own, harness.LinkTo("http://example.com/"))
		time.Sleep(3 * time.Second)
		c.Restart("n2")
		time.Sleep(3 * time.Second)
		c.CheckWrites(t)
		noneHasEnded(t, c)
	})
}

// isCopy asks whether a directory is a copy, on a machine that can reach the cluster.
func isCopy(t *testing.T, c *harness.Cluster, dir string) bool {
	t.Helper()
	stopped, err := cluster.OpenStopped(cluster.Config{DataDir: dir, Network: c.Net.Node("admin")})
	if err != nil {
		t.Fatal(err)
	}
	defer stopped.Close()
	return stopped.IsCopy()
}

func TestADirectoryIsACopyOnlyWhileItsOriginalRuns(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		dir := copyOfDir(t, c.Dir("n3"))
		if !isCopy(t, c, dir) {
			t.Error("beside its original, it is no copy")
		}

		c.Stop("n3")
		if isCopy(t, c, dir) {
			t.Error("it is a copy although nothing runs at its address")
		}

		c.Wipe("n3")
		c.Run("n3")
		if isCopy(t, c, dir) {
			t.Error("it is a copy of an empty node")
		}
	})
}

// The copy has stopped as a clone. Then all three originals are lost, so it is the only survivor.
func TestP1_TheRecoveryOfAFormerCloneIsADisaster(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		row := &pb.Keyspace{Name: "orders", Alphabet: "0123456789", Length: 6, Prefix: "o-"}
		harness.MustCreateKeyspace(t, c.Node("n1"), &pb.CreateKeyspace{Keyspace: row})
		time.Sleep(2 * time.Second)
		clone, cfg, ended := onAnotherHost(t, c, "n2", copyOfDir(t, c.Dir("n2")))
		if err := <-ended; !strings.Contains(err.Error(), "is a clone") {
			t.Fatalf(`got %v, want an error with "is a clone"`, err)
		}
		clone.Close()
		check.Equal(t, isCopy(t, c, cfg.DataDir), true)

		for _, id := range []string{"n1", "n2", "n3"} {
			c.Stop(id)
		}
		check.Equal(t, isCopy(t, c, cfg.DataDir), false)
		harness.Recover(t, cfg)
		survivor, _, _ := onAnotherHost(t, c, "n2", cfg.DataDir)
		if orders := check.Must(survivor.Keyspace(harness.Patient(t), cluster.Linearizable, "orders")); orders.Suspension == 0 {
			t.Error("orders is not suspended")
		}
	})
}

// Only a replica knows that the voters were rolled back. They have served since.
func TestRolledBackVotersWarnBeforeTheyAdviseToRejoin(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		voters := c.Up()
		c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitReady(t)
		copies := map[string]string{}
		for _, id := range voters {
			c.Stop(id)
			copies[id] = copyOfDir(t, c.Dir(id))
		}
		runSide(c, voters)
		c.CheckWrites(t)
		time.Sleep(5 * time.Second)
		stopAll(c)

		for _, id := range voters {
			c.RunWith(onDir(c, id, copies[id]))
		}
		c.CheckWrites(t)
		c.Restart("n4")
		for _, id := range voters {
			before, _, _ := strings.Cut(c.WaitFatal(t, id, "kgs cluster rejoin").Error(), "kgs cluster rejoin")
			if !strings.Contains(before, "only copy") {
				t.Errorf("%s advises to rejoin after %q, want a warning about the only copy", id, before)
			}
		}
	})
}

// An admin practices a recovery on a copy, within reach of the cluster.
func TestARecoveryDrillEndsNobody(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		dir := copyOfDir(t, c.Dir("n3"))
		recoverWith(t, onDir(c, "n3", dir), cluster.Floors{}, isCopy(t, c, dir))
		drill, _, ended := onAnotherHost(t, c, "n3", dir)
		writeMore(t, drill)
		c.Stop("n3")
		time.Sleep(5 * time.Second)
		c.CheckWrites(t)
		noneHasEnded(t, c)
		if len(ended) > 0 {
			t.Errorf("the drill has ended: %v", <-ended)
		}
	})
}

// Nodes that a recovery left behind start again, and cause a split brain. When the two sides meet, one side stops.
//
// After recoveries, the nodes of one lineage go on, and all others end.
func TestOneLineageSurvives(t *testing.T) {
	t.Parallel()
	for name, history := range map[string]struct{ recovered, first, then, ends []string }{
		"the lost majority returns": {
			recovered: []string{"n3"},
			first:     []string{"n3"},
			then:      []string{"n1", "n2"},
			ends:      []string{"n1", "n2"},
		},
		"the majority was not lost": {
			recovered: []string{"n3"},
			first:     []string{"n1", "n2"},
			then:      []string{"n3"},
			ends:      []string{"n3"},
		},
		"two survivors, n2 serves first": {
			recovered: []string{"n2", "n3"},
			first:     []string{"n2"},
			then:      []string{"n3"},
			ends:      []string{"n3"},
		},
		"two survivors, n3 serves first": {
			recovered: []string{"n2", "n3"},
			first:     []string{"n3"},
			then:      []string{"n2"},
			ends:      []string{"n2"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, harness.MemDisks{}.Tune)
				c.WaitRegistered(t)
				for _, id := range c.Up() {
					c.Stop(id)
				}
				for _, id := range history.recovered {
					harness.Recover(t, c.Config(id))
				}
				for _, id := range history.first {
					c.Run(id)
				}
				c.CheckWrites(t)
				for _, id := range history.then {
					c.Run(id)
				}
				for _, id := range history.ends {
					if o := harness.Create(harness.Within(t, 3*time.Second), c.Node(id), harness.LinkTo("http://example.com/"), nil); o.Err == nil {
						t.Errorf("%s has created a link", id)
					}
					c.WaitFatal(t, id, "recover")
					c.Stop(id)
				}
				c.CheckWrites(t)
				noneHasEnded(t, c)
			})
		})
	}
}

// A recovery that has yielded is started again and again. The others must not yield to it while they have no leader.
func TestAVoidRecoveryEndsNobody(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		c.WaitRegistered(t)
		c.Stop("n3")
		c.CheckWrites(t)
		harness.Recover(t, c.Config("n3"))
		c.Run("n3")
		c.WaitFatal(t, "n3", "a recovery has split")
		c.Stop("n1")
		time.Sleep(3 * time.Second)
		c.Restart("n1")
		time.Sleep(3 * time.Second)
		c.Stop("n3")
		c.CheckWrites(t)
		noneHasEnded(t, c)
	})
}

// The survivor runs on another machine. If it is a copy that its original has outlived, the others go on, even
// while the original is down. Otherwise they end, even if the survivor's cluster has grown since.
func TestASurvivorAtAnotherAddress(t *testing.T) {
	t.Parallel()
	for name, outlived := range map[string]bool{"a copy": true, "the original": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				c.WaitRegistered(t)
				c.Stop("n3")
				dir := copyOfDir(t, c.Dir("n3"))
				if outlived {
					c.Restart("n3")
					time.Sleep(2 * time.Second)
				}
				for _, id := range c.Up() {
					c.Stop(id)
				}
				harness.Recover(t, onDir(c, "n3", dir))
				onAnotherHost(t, c, "n3", dir)
				n4 := c.RunJoining("n4", func(cfg *cluster.Config) { cfg.Join = []string{harness.Addr("other")} })
				check.AwaitTrue(t, "n4 has joined", func() bool { return harness.IsReady(n4) })
				harness.MustCreate(t, n4, harness.LinkTo("http://example.com/"))
				c.Restart("n1")
				c.Restart("n2")
				time.Sleep(5 * time.Second)
				for _, id := range []string{"n1", "n2"} {
					if err := c.Fatal(id); (err == nil) != outlived {
						t.Errorf("%s: got the fatal error %v, want one: %t", id, err, !outlived)
					}
				}
			})
		})
	}
}
