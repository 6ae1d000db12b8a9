package process

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestWipeAndRejoin damages first the raft log of a node, then its state, and brings the node back as
// documented. An undamaged node is refused.
func TestWipeAndRejoin(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	keys := newKeySet()
	var links sync.Map
	victim := c.Nodes[0]
	if victim == c.Leader() {
		victim = c.Nodes[1]
	}
	plain := slices.Clone(victim.Args)
	wiping := append(slices.Clone(plain), "--wipe-and-rejoin")
	startAnew := func() { // without the output of earlier processes, which may have the same words
		victim.Output = &proc.Output{}
		victim.Start()
	}
	refused := func(why string) {
		t.Helper()
		startAnew()
		if code := victim.WaitExit(30 * time.Second); code != 1 || !strings.Contains(victim.Output.String(), why) {
			t.Fatalf("exit code %d, want 1 and %q in the output:\n%s", code, why, victim.Output)
		}
	}
	for round, damage := range []struct{ file, says string }{
		{"raft/log/*.wal", "damaged"},
		{"state/*/*.sst", ""}, // damage that is only found when the file is read
		{"state/*/MANIFEST-*", "state"},
	} {
		api := connect(t, c.URLs()...)
		for i := range 30 {
			takeAndCreate(t, api, keys, &links, fmt.Sprintf("https://example.org/%d/%d", round, i))
		}
		if code := victim.Stop(); code != 0 {
			t.Fatalf("ended with exit code %d, want 0", code)
		}
		victim.Args = wiping
		refused("not damaged")
		spoil(t, filepath.Join(victim.Dir, damage.file))
		if damage.says != "" {
			victim.Args = plain
			refused(damage.says)
			victim.Args = wiping
		}
		victim.Start()
		victim.WaitReady(30 * time.Second)
		if kept, _ := filepath.Glob(victim.Dir + "/damaged-*"); len(kept) != round+1 {
			t.Errorf("kept: got %v, want exactly %d", kept, round+1)
		}
		checkLinks(t, c, &links)
		proc.Until(t, 30*time.Second, func() (bool, string) {
			status, err := api.ClusterStatus(t.Context())
			for _, n := range status.Nodes {
				if n.ID == victim.ID {
					return n.Role != "nonvoter", n.Role
				}
			}
			return false, fmt.Sprint("not a member: ", err)
		})
		if code := victim.Stop(); code != 0 {
			t.Fatalf("ended with exit code %d, want 0", code)
		}
		victim.Args = plain
		victim.Start()
		victim.WaitReady(30 * time.Second)
	}
	for _, n := range c.Nodes {
		if n != victim {
			n.Kill()
		}
	}
	victim.Kill()
	spoil(t, filepath.Join(victim.Dir, "raft/log/*.wal"))
	victim.Args = wiping
	before := namesIn(t, victim.Dir)
	startAnew()
	check.Until(t, 30*time.Second, func() (bool, string) {
		return strings.Contains(victim.Output.String(), "asking the cluster to replace"), "the node has not asked"
	})
	victim.Signal(syscall.SIGTERM) // otherwise the node would continue to retry for a while
	want := "no member of the cluster takes this node back"
	if code := victim.WaitExit(time.Minute); code != 1 ||
		!strings.Contains(victim.Output.String(), want) {
		t.Errorf("without a cluster: exit code %d, want 1 and %q in victim.Output:\n%s",
			code, want, victim.Output)
	}
	if after := slices.DeleteFunc(namesIn(t, victim.Dir), func(name string) bool {
		return strings.HasSuffix(name, "rejoin.json")
	}); !slices.Equal(after, before) {
		t.Errorf("the files changed from %v to %v", before, after)
	}
}

// The node keeps its settings, with TLS and tokens, and its supervisor restarts it whenever it ends.
func TestRejoinUnderSupervisor(t *testing.T) {
	t.Parallel()
	s := supervise(t)
	n := s.Nodes[1]

	s.stop(n)
	spoil(t, n.Dir+"/raft/log/*.wal")
	s.run(n, "kgs cluster rejoin --data-dir /var/lib/kgs/node")
	s.stopped[n] = false
	s.awaitWhole()

	n.Kill()
	s.awaitWhole()
	if kept, _ := filepath.Glob(n.Dir + "/damaged-*"); len(kept) != 1 {
		t.Errorf("after two starts, the directory has %v, want one folder with old data", kept)
	}
}

// namesIn returns the names of the files in a data directory, except for the ballast, which comes and goes.
func namesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f.Name() != "ballast" {
			names = append(names, f.Name())
		}
	}
	return names
}

// spoil overwrites half of each file that matches the pattern.
func spoil(t *testing.T, pattern string) {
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
		used := len(bytes.TrimRight(data, "\x00"))
		for i := used / 4; i < used*3/4; i++ {
			data[i] ^= 0x5a
		}
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
