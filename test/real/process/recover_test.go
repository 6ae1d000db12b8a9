package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestRecoverALostMajority kills all nodes, loses two and recovers the cluster with the third, as documented.
// Then a lost node returns, first with its data and then without. The other one rejoins.
func TestRecoverALostMajority(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	keys := newKeySet()
	var links sync.Map
	use := func(urls ...string) {
		api := connect(t, urls...)
		for i := range 30 {
			takeAndCreate(t, api, keys, &links, fmt.Sprintf("https://example.org/%d", i))
		}
	}
	use(c.URLs()...)
	checkLinks(t, c, &links) // a recovery loses what the survivor has not received yet
	survivor, lost := c.Nodes[2], []*proc.Node{c.Nodes[0], c.Nodes[1]}
	recoverWith := func(want int, args ...string) string {
		t.Helper()
		cmd := exec.Command(proc.Binary(t), append([]string{"cluster", "recover", "--data-dir", survivor.Dir}, args...)...)
		said, err := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != want {
			t.Fatalf("exit code %d, want %d (%v):\n%s", code, want, err, said)
		}
		return string(said)
	}
	if said := recoverWith(1, "--yes"); !strings.Contains(said, "in use") {
		t.Errorf(`with the node running: got %s, want "in use" in it`, said)
	}
	survivor.Kill()
	if said, want := recoverWith(1, "--yes"), "majority without this node"; !strings.Contains(said, want) {
		t.Errorf("with a working majority: got %s, want %q in it", said, want)
	}
	for _, n := range lost {
		n.Kill()
	}
	if said, want := recoverWith(0), "Nothing was changed"; !strings.Contains(said, want) {
		t.Errorf("without confirmation: got %s, want %q in it", said, want)
	}
	if said, want := recoverWith(0, "--yes"), "Let n1 and n2 rejoin. If the data"; !strings.Contains(said, want) {
		t.Errorf("the remaining steps lack the other nodes: got %s, want %q in it", said, want)
	}
	survivor.Start()
	survivor.WaitReady(30 * time.Second)
	use(survivor.URL)

	back := lost[0]
	back.Start()
	if code, want := back.WaitExit(30*time.Second), "a recovery has split"; code != 1 ||
		!strings.Contains(back.Output.String(), want) {
		t.Errorf("a lost node came back with its data; exit code %d, want 1 and %q in back.Output:\n%s",
			code, want, back.Output)
	}
	if err := os.RemoveAll(back.Dir); err != nil {
		t.Fatal(err)
	}
	c.Forget(back)
	kgs(t, "cluster", "rejoin", "--data-dir", lost[1].Dir)
	lost[1].Start()
	lost[1].WaitReady(30 * time.Second)
	joined := c.Join(back.ID)
	joined.WaitReady(30 * time.Second)
	use(joined.URL)
	checkLinks(t, c, &links)
}

// Scripts for drills may lack --copy. With TLS, the command has no certificate with which it could greet the original.
func TestRecoverFindsTheOriginalOfACopy(t *testing.T) {
	t.Parallel()
	c := proc.Layout{Nodes: 2, TLS: true}.Start(t)
	original := c.Nodes[1]
	original.Stop()
	dir := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(dir, os.DirFS(original.Dir)); err != nil {
		t.Fatal(err)
	}

	if said := kgs(t, "cluster", "recover", "--data-dir", dir); strings.Contains(said, "is a copy") {
		t.Errorf("while the original is down: %s", said)
	}

	original.Start()
	original.WaitReady(30 * time.Second)
	want := "separate cluster"
	if said := kgs(t, "cluster", "recover", "--data-dir", dir, "--yes", "--force"); !strings.Contains(said, want) {
		t.Errorf("while the original runs: got %s, want %q in it", said, want)
	}
}

// A recovery with sudo leaves no files that the node's user cannot open.
func TestRecoverAsRoot(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("files of another user are needed: run as root")
	}
	c := proc.Start(t, 2)
	for _, n := range c.Nodes {
		n.Kill()
	}
	dir := c.Nodes[0].Dir
	if out, err := exec.Command("chown", "-R", "65532", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// The command creates a state, a log, and a folder for the damaged one.
	if err := errors.Join(os.RemoveAll(dir+"/state"), os.Remove(dir+"/raft/vote.db")); err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--yes=false", "--yes"} {
		kgs(t, "cluster", "recover", "--data-dir", dir, flag, "--force")
		if out, err := exec.Command("find", dir, "-uid", "0").CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%s: %v; root owns, want len(out) = 0 and no error:\n%s", flag, err, out)
		}
	}
}

// The command says what the repair costs before it changes anything.
func TestRepairASingleNode(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 1)
	n := c.Nodes[0]
	n.Kill()
	if err := os.Remove(n.Dir + "/raft/vote.db"); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ flag, want string }{{"--yes=false", "No change is lost"}, {"--yes", "damaged-1"}} {
		said, err := exec.Command(proc.Binary(t), "cluster", "recover", "--data-dir", n.Dir, step.flag).CombinedOutput()
		if err != nil || !strings.Contains(string(said), step.want) || strings.Contains(string(said), "keys burned") {
			t.Fatalf("%s: %v; want %q, no %q in it and no error:\n%s",
				step.flag, err, step.want, "keys burned", said)
		}
	}
	n.Start()
	n.WaitReady(30 * time.Second)
}
