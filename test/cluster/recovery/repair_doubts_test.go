package recovery

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func withoutJumps(cfg *cluster.Config) {
	cfg.BufferMin = 10
	cfg.BufferMax = 100
	cfg.NoJumps = true
}

func openDamaged(t *testing.T, cfg cluster.Config, harms ...harm) *cluster.Stopped {
	t.Helper()
	for _, harm := range harms {
		if err := harm(cfg.DataDir); err != nil {
			t.Fatal(err)
		}
	}
	stopped, err := cluster.OpenStopped(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopped.Close() })
	return stopped
}

// The state is from before the cluster grew. The node must not pass for the only member: the others may be running.
func TestARepairKnowsMembersThatJoinedInLostEntries(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitRegistered(t)
		if err := c.Node("n1").Snapshot(); err != nil {
			t.Fatal(err)
		}
		c.RunJoining("n2", nil)
		c.WaitEqual(t)
		<-time.After(10 * time.Second)
		c.Kill("n1")
		<-time.After(time.Second)
		if members := openDamaged(t, c.Config("n1"), lose("raft")).Survivor().Members; len(members) != 2 || members[1].Cluster == "" {
			t.Errorf("members: got %+v, want 2 members and members[1].Cluster set", members)
		}
	})
}

// The directory of the only member is an old copy, which has lost no entry of its own. n1 issues keys after the copy
// was made.
func TestP1_ARepairedCopyIssuesNoKeyTwice(t *testing.T) {
	finish := func(t *testing.T, stopped *cluster.Stopped, floors cluster.Floors) {
		if stopped.FloorCosts(floors) == nil {
			t.Error("no cost is shown")
		}
		if err := errors.Join(stopped.Recover(floors), stopped.Close()); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		grown  bool
		repair func(*testing.T, cluster.Config)
	}{
		"the admin sets a floor": {repair: func(t *testing.T, cfg cluster.Config) {
			finish(t, openDamaged(t, cfg, lose("raft/vote.db")), cluster.Floors{Others: 1_000_000})
		}},
		"it has no name, and may be a former member": {grown: true, repair: func(t *testing.T, cfg cluster.Config) {
			finish(t, openDamaged(t, cfg, lose("*.json")), cluster.Floors{})
		}},
		"it was refused, and the first repair fails": {repair: func(t *testing.T, cfg cluster.Config) {
			stopped := openDamaged(t, cfg, lose("raft/vote.db"), func(dir string) error {
				path := filepath.Join(dir, "history.json")
				data, err := os.ReadFile(path)
				data = bytes.Replace(data, []byte(`"crc32"`), []byte(`"verdict": {"reason": "twin"}, "unused"`), 1)
				return errors.Join(err, os.WriteFile(path, data, 0o600))
			})
			obstacle := filepath.Join(cfg.DataDir, "repair.ready")
			if err := os.WriteFile(obstacle, nil, 0o600); err != nil || stopped.Recover(cluster.Floors{}) == nil {
				t.Fatal("the repair has not failed", err)
			}
			if err := errors.Join(stopped.Close(), os.Remove(obstacle)); err != nil {
				t.Fatal(err)
			}
			finish(t, openDamaged(t, cfg), cluster.Floors{})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				nodes, issued := harness.Start(t, 1, withoutJumps), harness.NewKeyring(t)
				nodes.WaitRegistered(t)
				if c.grown {
					nodes.RunJoining("n2", nil)
					nodes.WaitEqual(t)
					<-time.After(10 * time.Second)
					if err := nodes.Node("n1").Remove(harness.Patient(t), "n2", false); err != nil {
						t.Fatal(err)
					}
					nodes.Stop("n2")
				}
				nodes.Stop("n1")
				dir, copied := nodes.Dir("n1"), t.TempDir()+"/copy"
				if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
					t.Fatal(err)
				}
				take := func(who string) {
					n := nodes.Restart("n1")
					nodes.WaitLeader()
					issued.Add(who, harness.List(harness.MustTake(t, n, 1000))...)
					nodes.Stop("n1")
				}
				take("the original")
				if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(copied))); err != nil {
					t.Fatal(err)
				}
				c.repair(t, nodes.Config("n1"))
				take("the copy")
			})
		})
	}
}
