package recovery

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// damageFiles overwrites a part of every file that matches the pattern.
func damageFiles(t *testing.T, pattern string, part func(size int) (from, to int)) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: got %v, %v; want some files and no error", pattern, files, err)
	}
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for i, to := part(len(bytes.TrimRight(data, "\x00"))); i < to; i++ {
			data[i] ^= 0x5a
		}
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// damaged starts three nodes, creates some state, and then stops and damages one node.
func damaged(t *testing.T, file string) (c *harness.Cluster, victim string, made map[string]string) {
	t.Helper()
	c = harness.Start(t, 3, nil)
	c.WaitRegistered(t)
	made = map[string]string{harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/old")): "http://example.com/old"}
	c.CheckLinks(t, made)
	c.WaitEqual(t)
	victim = c.Followers(c.WaitLeader())[0]
	c.Stop(victim)
	damageFiles(t, filepath.Join(c.Dir(victim), file), func(size int) (int, int) { return size / 4, size * 3 / 4 })
	c.Net.Up(victim) // Rejoin dials before the node is running
	return c, victim, made
}

// rejoins replaces the node and checks that it is a full member again.
func rejoins(t *testing.T, c *harness.Cluster, victim string, made map[string]string) {
	t.Helper()
	cfg, err := cluster.Rejoin(harness.Patient(t), c.Config(victim))
	if err != nil {
		t.Fatal(err)
	}
	c.RunWith(cfg)
	c.WaitRole(t, victim, harness.Voter)
	c.CheckLinks(t, made)
	c.CheckWrites(t)
}

func TestADamagedNodeRejoins(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"raft/log/*", "state/*/*.sst", "state/*/MANIFEST-*"} {
		t.Run(strings.ReplaceAll(file, "/", " "), func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c, victim, made := damaged(t, file)
				before, err := os.ReadFile(filepath.Join(c.Dir(victim), "node.json"))
				if err != nil {
					t.Fatal(err)
				}
				rejoins(t, c, victim, made)
				kept, err := filepath.Glob(c.Dir(victim) + "/damaged-*/node.json")
				if err != nil || len(kept) != 1 {
					t.Fatalf("kept: got %v, %v; want len(kept) = 1 and no error", kept, err)
				}
				if now, err := os.ReadFile(kept[0]); string(now) != string(before) {
					t.Errorf("%s: %s, %v; want %s", kept[0], now, err, before)
				}
				// Otherwise, a directory that loses its state later would look like one that never had any.
				if now, err := os.ReadFile(filepath.Join(c.Dir(victim), "node.json")); err != nil || strings.Contains(string(now), "replaces") {
					t.Errorf(`the identity still names the replaced node: got %s, %v; want no "replaces" in it and no error`,
						now, err)
				}
				if _, err := os.Stat(c.Dir(victim) + "/rejoin.json"); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("temporary files remain: got %v, want ErrNotExist", err)
				}
				c.Kill(victim)
				c.RunWith(c.Config(victim)) // with the configuration from before the damage
				c.CheckWrites(t)
			})
		})
	}
}

// The snapshot covers the whole state, so only the identity knows that there was a log. The admin may yet find it.
func TestANodeThatHasLostItsLogRejoins(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		made := map[string]string{harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/old")): "http://example.com/old"}
		<-time.After(5 * time.Second)
		victim := c.Followers(c.WaitLeader())[0]
		if err := c.Node(victim).Snapshot(); err != nil {
			t.Fatal(err)
		}
		c.Stop(victim)
		if err := os.RemoveAll(filepath.Join(c.Dir(victim), "raft")); err != nil {
			t.Fatal(err)
		}
		if _, err := c.TryRun(c.Config(victim)); !errors.Is(err, cluster.ErrLogCorrupt) {
			t.Fatalf("start: got %v, want ErrLogCorrupt", err)
		}
		c.Net.Up(victim)
		rejoins(t, c, victim, made)
		if logs, err := filepath.Glob(c.Dir(victim) + "/damaged-*/raft"); len(logs) > 0 || err != nil {
			t.Errorf("an empty log has taken the place of the lost one: got %v, %v; want no logs and no error",
				logs, err)
		}
	})
}

// One byte of a link is damaged. No check at startup reads it.
func TestDamageThatOnlyAReadFinds(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		links := make([]cluster.CreateRequest, 1000)
		for i := range links {
			links[i].Create = harness.LinkTo(fmt.Sprintf("http://example.com/%d", i*i*i*7919))
		}
		made := map[string]string{}
		for i, o := range c.Node("n1").CreateLinks(harness.Patient(t), links) {
			if o.Err != nil {
				t.Fatal(o.Err)
			}
			made[o.Key] = links[i].Create.Link.Url
		}
		c.WaitEqual(t)
		victim := c.Followers(c.WaitLeader())[0]
		c.Stop(victim)
		damageFiles(t, filepath.Join(c.Dir(victim), "state/*/*.sst"), func(size int) (int, int) {
			return size / 5, size/5 + 1
		})
		c.Run(victim)
		c.Stop(victim)
		c.Net.Up(victim)
		rejoins(t, c, victim, made)
	})
}

// There is nothing to replace in an undamaged directory: the admin has chosen the wrong node.
func TestASoundNodeIsNotWiped(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		victim := c.Followers(c.WaitLeader())[0]
		if _, err := cluster.Rejoin(harness.Patient(t), c.Config(victim)); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf(`while the node is running: got %v, want an error with "in use"`, err)
		}
		c.Stop(victim)
		c.Net.Up(victim)
		if _, err := cluster.Rejoin(harness.Patient(t), c.Config(victim)); !errors.Is(err, cluster.ErrRefused) ||
			!strings.Contains(err.Error(), "not damaged") {
			t.Errorf(`after the node has stopped: got %v, want ErrRefused with "not damaged"`, err)
		}
		cfg := c.Config(victim)
		cfg.DataDir += "-elsewhere"
		want := "nothing is damaged"
		if _, err := cluster.Rejoin(harness.Patient(t), cfg); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("a missing directory: got %v, want an error with %q", err, want)
		}
		c.Restart(victim)
		c.CheckWrites(t)
	})
}

func TestANodeThatWasRemovedWhileOffRejoins(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		c.Stop("n3")
		c.Remove(t, "n3")
		c.Net.Up("n3")
		rejoins(t, c, "n3", nil)
	})
}

// The first try fails after the cluster has replaced the node. So no member says "removed" any more.
func TestTheRejoinOfARemovedNodeCanBeRepeated(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		c.Stop("n3")
		c.Remove(t, "n3")
		c.Net.Up("n3")

		// Rejoin reads the clock to name the folder for the old data.
		obstacle := filepath.Join(c.Dir("n3"), "rejoin.json.tmp")
		cfg := c.Config("n3")
		cfg.Now = func() time.Time {
			check.NoError(t, os.MkdirAll(filepath.Join(obstacle, "file"), 0o700))
			return time.Now()
		}
		_, err := cluster.Rejoin(harness.Patient(t), cfg)
		check.Error(t, err, "rejoin.json.tmp")
		check.NoError(t, os.RemoveAll(obstacle))

		time.Sleep(time.Second)
		rejoins(t, c, "n3", nil)
	})
}

// A machine is restored from a copy that predates the replacement of its node. Both messages name the same
// steps, and these work.
func TestACopyOfAFormerMemberRejoinsAsItIsTold(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		c.WaitEqual(t)
		victim := c.Followers(c.WaitLeader())[0]
		c.Stop(victim)
		c.Remove(t, victim)
		c.RunJoining(victim, func(cfg *cluster.Config) { cfg.DataDir += "-successor" })
		c.WaitRole(t, victim, harness.Voter)
		c.WaitEqual(t)
		c.Stop(victim)

		advice := "only if " + victim + " is down and that directory is lost, run kgs cluster replace " + victim + "; then run kgs cluster rejoin --data-dir "
		c.Run(victim)
		c.WaitFatal(t, victim, advice)
		c.Stop(victim)
		c.Net.Up(victim)
		if _, err := cluster.Rejoin(harness.Patient(t), c.Config(victim)); !errors.Is(err, cluster.ErrRefused) ||
			!strings.Contains(err.Error(), advice) {
			t.Fatalf("without the removal: got %v, want ErrRefused with %q", err, advice)
		}
		c.Remove(t, victim)
		rejoins(t, c, victim, nil)
	})
}

// givenUp makes a Rejoin that reaches no other node, and returns the name that it has planned.
func givenUp(t *testing.T, c *harness.Cluster, victim string) (plan map[string]string) {
	t.Helper()
	c.Isolate(victim)
	defer c.Heal()
	want := "takes this node back"
	if _, err := cluster.Rejoin(harness.Within(t, 5*time.Second), c.Config(victim)); err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Fatalf("without other nodes: got %v, want an error with %q", err, want)
	}
	if kept, _ := filepath.Glob(c.Dir(victim) + "/damaged-*"); len(kept) != 0 {
		t.Fatalf("the data was moved: got %v, want none", kept)
	}
	data, err := os.ReadFile(filepath.Join(c.Dir(victim), "rejoin.json"))
	if err = errors.Join(err, json.Unmarshal(data, &plan)); err != nil {
		t.Fatal(err)
	}
	return plan
}

// A Rejoin that reached no cluster has moved nothing. One that was interrupted later is completed by the next.
// Package identity tests a crash while the data moves.
func TestARejoinIsFinished(t *testing.T) {
	t.Parallel()
	for name, cut := range map[string]func(t *testing.T, c *harness.Cluster, victim, disk string) error{
		"given up": func(*testing.T, *harness.Cluster, string, string) error { return nil },
		"before the cluster's answer": func(t *testing.T, c *harness.Cluster, victim, disk string) error {
			leader := c.Node(c.WaitLeader())
			return errors.Join(leader.Remove(harness.Patient(t), victim, false),
				leader.Join(harness.Patient(t), cluster.JoinRequest{
					ID:      victim,
					DiskID:  disk,
					Cluster: harness.Addr(victim),
				}))
		},
		"before the new member has state": func(t *testing.T, c *harness.Cluster, victim, _ string) error {
			_, err := cluster.Rejoin(harness.Patient(t), c.Config(victim))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c, victim, made := damaged(t, "raft/log/*")
				if err := cut(t, c, victim, givenUp(t, c, victim)["disk"]); err != nil {
					t.Fatal(err)
				}
				rejoins(t, c, victim, made)
			})
		})
	}
}

// The directory itself is never renamed, so it may be a symbolic link or a mount point.
func TestARejoinStaysInsideItsDirectory(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, victim, made := damaged(t, "raft/log/*")
		cfg, link := c.Config(victim), filepath.Join(t.TempDir(), "link")
		if err := os.Symlink(cfg.DataDir, link); err != nil {
			t.Fatal(err)
		}
		cfg.DataDir = link + "/"
		cfg, err := cluster.Rejoin(harness.Patient(t), cfg)
		if err != nil {
			t.Fatal(err)
		}
		c.RunWith(cfg)
		c.CheckLinks(t, made)
		if beside, _ := filepath.Glob(link + "?*"); len(beside) > 0 {
			t.Errorf("beside the directory: got %v, want none", beside)
		}
		if kept, _ := filepath.Glob(c.Dir(victim) + "/damaged-*/raft"); len(kept) != 1 {
			t.Errorf("kept: got %v, want exactly 1", kept)
		}
	})
}
