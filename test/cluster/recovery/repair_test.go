package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// harm damages a data directory.
type harm func(dir string) error

func lose(pattern string) harm {
	return func(dir string) error {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		if len(paths) == 0 {
			return fmt.Errorf("there is no %s", pattern)
		}
		for _, path := range paths {
			err = errors.Join(err, os.RemoveAll(path))
		}
		return err
	}
}

// garble changes the first byte after a text in the first file that matches the pattern.
func garble(pattern, after string) harm {
	return func(dir string) error {
		paths, _ := filepath.Glob(filepath.Join(dir, pattern))
		if len(paths) == 0 {
			return fmt.Errorf("there is no %s", pattern)
		}
		data, err := os.ReadFile(paths[0])
		at := bytes.Index(data, []byte(after))
		if err != nil || at < 0 {
			return fmt.Errorf("%q is not in %s: %v", after, paths[0], err)
		}
		data[at+len(after)] ^= 0x80
		return os.WriteFile(paths[0], data, 0o600)
	}
}

// raftFiles returns the content of the identity, the log and the snapshots in a directory.
func raftFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if top, _, _ := strings.Cut(path, "/"); err == nil &&
			!entry.IsDir() &&
			(top == "raft" || top == "snapshots" || top == "node.json") {
			var data []byte
			data, err = os.ReadFile(filepath.Join(dir, path))
			found[path] = string(data)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// repairNode looks at a damaged directory, and then repairs it.
func repairNode(t *testing.T, cfg cluster.Config) cluster.Damage {
	t.Helper()
	before := raftFiles(t, cfg.DataDir)
	stopped, err := cluster.OpenStopped(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer stopped.Close()
	if found := stopped.Survivor(); found.Damage == nil || found.Node != cfg.NodeID || found.Cluster == "" {
		t.Fatalf("found %+v; want Damage set, Node = %q and Cluster set", found, cfg.NodeID)
	}
	for path, content := range raftFiles(t, cfg.DataDir) { // bbolt commits when it opens a file
		if was, ok := before[path]; !ok || was != content && filepath.Base(path) != "vote.db" {
			t.Errorf("a look has changed %s", path)
		}
	}
	before = raftFiles(t, cfg.DataDir)
	if err := stopped.Recover(cluster.Floors{}); err != nil {
		t.Fatal(err)
	}
	damage := *stopped.Survivor().Damage
	delete(before, "node.json")
	if damage.Aside != "" && !maps.Equal(before, raftFiles(t, damage.Aside)) {
		t.Errorf("%s does not have the old files", damage.Aside)
	}
	return damage
}

// The node creates the links 0 to 3, takes a snapshot, creates 4 to 7, and is killed: its state ends after link 3.
func TestP1_TheOnlyMemberIsRepaired(t *testing.T) {
	const wal = "raft/log/*.wal"
	for _, c := range []struct {
		name   string
		harms  []harm
		starts bool  // without a repair
		lost   []int // links
	}{
		{name: "the snapshot note is lost", harms: []harm{lose("snapshots")}, starts: true},
		{name: "the snapshot note is damaged", harms: []harm{garble("snapshots/*.json", `"Index":`)}},
		{name: "an old entry is damaged", harms: []harm{garble(wal, "example.com/1")}},
		{name: "term and vote are lost", harms: []harm{lose("raft/vote.db")}},
		{name: "the state is lost, but the log is complete", harms: []harm{lose("state")}},
		{name: "the identity is lost", harms: []harm{lose("*.json")}},
		{name: "the identity is damaged", harms: []harm{garble("node.json", `"disk": "`)}, starts: true},
		{name: "the identity is another one", harms: []harm{garble("node.json", `"disk": "`), garble("node.json", `"crc`)}},
		{name: "a new entry is damaged", harms: []harm{garble(wal, "example.com/5")}, lost: []int{5}},
		{name: "the last entry is damaged", harms: []harm{garble(wal, "example.com/7")}, lost: []int{7}},
		{
			name:  "only the state is left",
			harms: []harm{lose("raft"), lose("snapshots"), lose("*.json")},
			lost:  []int{4, 5, 6, 7},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				nodes := harness.Start(t, 1, func(cfg *cluster.Config) {
					if c.starts {
						cfg.TrailingLogs = 1
					}
					cfg.BufferMin = 10
					cfg.BufferMax = 100
					cfg.NoJumps = true
				})
				n, issued := nodes.Node(nodes.WaitLeader()), harness.NewKeyring(t)
				nodes.WaitRegistered(t)
				var keys []string
				for i := range 8 {
					issued.Add("before", harness.List(harness.MustTake(t, n, 200))...)
					keys = append(keys, harness.MustCreate(t, n, harness.LinkTo(fmt.Sprintf("http://example.com/%d/", i))))
					if i == 3 {
						if err := n.Snapshot(); err != nil {
							t.Fatal(err)
						}
					}
				}
				nodes.Kill("n1")
				<-time.After(time.Second)
				for _, harm := range c.harms {
					if err := harm(nodes.Dir("n1")); err != nil {
						t.Fatal(err)
					}
				}
				if !c.starts {
					if damage := repairNode(t, nodes.Config("n1")); damage.Lossy != (c.lost != nil) {
						t.Errorf("got %+v, want Lossy = %v", damage, c.lost != nil)
					}
				}
				n = nodes.Restart("n1")
				nodes.WaitLeader()
				var lost []int
				for i, key := range keys {
					if _, _, err := n.Link(harness.Patient(t), cluster.Linearizable, key); err != nil {
						lost = append(lost, i)
					}
				}
				if fmt.Sprint(lost) != fmt.Sprint(c.lost) {
					t.Errorf("the links %v are lost, want %v", lost, c.lost)
				}
				issued.Add("after", harness.List(harness.MustTake(t, n, 1000))...)
				if len(lost) == 1 { // the cluster can grow from a log with a gap
					nodes.RunJoining("n2", nil)
					nodes.WaitEqual(t)
				}
			})
		})
	}
}

// The rows of the state tell that there were other members, which may have issued more keys.
func TestP1_ALastSurvivorWithoutItsLogIsRecovered(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, issued := harness.Start(t, 3, func(cfg *cluster.Config) {
			cfg.BufferMin = 10
			cfg.BufferMax = 100
			cfg.NoJumps = true
		}), harness.NewKeyring(t)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		survivor, other := c.Followers(leader)[0], c.Followers(leader)[1]
		key := harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
		c.WaitEqual(t)
		c.Stop(survivor)
		issued.Add(leader, harness.List(harness.MustTake(t, c.Node(leader), 1000))...)
		c.Stop(other)
		c.Stop(leader)
		if err := errors.Join(lose("raft")(c.Dir(survivor)), lose("*.json")(c.Dir(other))); err != nil {
			t.Fatal(err)
		}
		want := "several members"
		if _, err := cluster.OpenStopped(c.Config(other)); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("a member without an identity: got %v, want an error with %q", err, want)
		}
		repairNode(t, c.Config(survivor))
		n := c.Restart(survivor)
		c.WaitLeader()
		if _, _, err := n.Link(harness.Patient(t), cluster.Linearizable, key); err != nil {
			t.Error(err)
		}
		issued.Add(survivor, harness.List(harness.MustTake(t, n, 2000))...)
	})
}

// The snapshot note proves that the state had more than the log can rebuild.
func TestALostStateWithADamagedLogIsNotRepaired(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		harness.MustCreate(t, c.Node(c.WaitLeader()), harness.LinkTo("http://example.com/"))
		err := c.Node("n1").Snapshot()
		c.Stop("n1")
		if err := errors.Join(err, lose("state")(c.Dir("n1")), garble("raft/log/*.wal", "example.co")(c.Dir("n1"))); err != nil {
			t.Fatal(err)
		}
		want := "restore a backup"
		if _, err := cluster.OpenStopped(c.Config("n1")); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	})
}
