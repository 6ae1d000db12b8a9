package process

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proc/releases"
)

// TestFreezeReleases is make freeze. It builds each release that lacks frozen data, and records that data.
// It never replaces a file.
func TestFreezeReleases(t *testing.T) {
	if os.Getenv("KGS_UPDATE") == "" {
		t.Skip("make freeze runs this")
	}
	isMissing := func(path string) bool {
		_, err := os.Stat(path)
		return os.IsNotExist(err)
	}

	for _, release := range releases.All(t) {
		if !isMissing(release.Backup) && !isMissing(release.Cluster) {
			continue
		}
		t.Run(release.Name, func(t *testing.T) {
			t.Parallel()
			binary := proc.BinaryOf(t, release.Commit)
			if isMissing(release.Backup) {
				freezeBackup(t, binary, release.Backup)
			}
			if isMissing(release.Cluster) {
				freezeCluster(t, binary, release)
			}
		})
	}
}

// runRelease runs a command of an older release, which must succeed.
func runRelease(t *testing.T, binary string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

// freezeCluster runs three nodes of a release, kills them during writes, and saves their data directories.
func freezeCluster(t *testing.T, binary string, release releases.Release) {
	c := proc.Layout{
		Nodes:  3,
		Binary: binary,
		Args:   []string{"--auth", "on"},
		// The directories store these addresses, and their nodes will call them in every later test. Other
		// tests listen on 127.0.0.1, so nothing answers here. Only Linux has these addresses by default.
		Host: func(id string) proc.Host {
			return proc.Host{IP: fmt.Sprintf("127.21.%d.%s", release.Number, id[1:]), Port: 21200}
		},
	}.Start(t)
	c.AwaitToken()
	w := newFrozenWriter(plainAPI{t, c.Leader().URL, c.Token}, release)

	w.createSpacesAndDomain()
	w.writeRound()

	// Every fourth release has been through a recovery. In the others, one node has saved its state at a clean stop.
	if release.Number%4 == 0 {
		recoverAndRefill(t, c, binary)
		w.api.url = c.Leader().URL
		w.resumeRedeeming()
	} else {
		restarted := followersOf(c)[0]
		check.Equal(t, restarted.Stop(), 0)
		restarted.Start()
		restarted.WaitReady(patience)
	}
	w.createSmallSpace()
	w.writeRound()

	// One follower misses the last round.
	lagging := followersOf(c)[1]
	lagging.Kill()
	c.Forget(lagging)
	leader, follower := c.Leader(), followersOf(c)[0]
	w.api.url = leader.URL
	w.writeRound()
	runRelease(t, binary, "snapshot", "save", filepath.Join(c.Dir, backupFile), "--addr", leader.URL, "--token", c.Token)

	m := w.manifest
	m.Leader, m.Follower, m.Lagging = leader.ID, follower.ID, lagging.ID
	m.AfterBackup = killDuringWrites(w.api, c.Nodes)

	check.NoError(t, os.WriteFile(filepath.Join(c.Dir, manifestFile), check.Must(json.Marshal(m)), 0o600))
	packArchive(t, c.Dir, release.Cluster)
}

func followersOf(c *proc.Cluster) []*proc.Node {
	leader := c.Leader()
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *proc.Node) bool { return n == leader })
}

// recoverAndRefill recovers the leader, and lets the other nodes join again with empty directories.
func recoverAndRefill(t *testing.T, c *proc.Cluster, binary string) {
	survivor, lost := c.Leader(), followersOf(c)
	for _, node := range c.Nodes {
		node.Kill()
	}
	for _, node := range lost {
		c.Forget(node)
		check.NoError(t, os.RemoveAll(node.Dir))
	}

	runRelease(t, binary, "cluster", "recover", "--data-dir", survivor.Dir, "--yes")
	survivor.Start()
	survivor.WaitReady(patience)
	for _, node := range lost {
		c.JoinWith(node.ID, binary).WaitReady(patience)
	}

	proc.Until(t, patience, func() (bool, string) {
		status := plainAPI{t, survivor.URL, c.Token}.must("GET /v1/cluster", "")
		voters := 0
		for _, node := range decodeAnswer[struct{ Nodes []struct{ Role string } }](status).Nodes {
			if node.Role == "leader" || node.Role == "follower" {
				voters++
			}
		}
		return voters == len(c.Nodes), string(status)
	})
}

// killDuringWrites kills the nodes while several clients create links and take keys. It returns what the clients got.
func killDuringWrites(api plainAPI, nodes []*proc.Node) answers {
	const clients, linksBeforeKill = 4, 30
	var mu sync.Mutex
	got := newAnswers()
	enough := make(chan struct{})

	// write reports whether the nodes still answer.
	write := func() bool {
		status, link, err := api.send("POST /v1/links", `{"url": "https://example.org/last"}`)
		if err != nil || status >= http.StatusMultipleChoices {
			return false
		}
		mu.Lock()
		got.addGeneratedLink(link)
		if len(got.Links) == linksBeforeKill {
			close(enough)
		}
		mu.Unlock()

		status, taken, err := api.send("POST /v1/keys", `{"count": 2}`)
		if err != nil || status >= http.StatusMultipleChoices {
			return false
		}
		mu.Lock()
		got.Issued["default"] = append(got.Issued["default"], decodeAnswer[takenKeys](taken).Keys...)
		mu.Unlock()
		return true
	}

	var writers sync.WaitGroup
	for range clients {
		writers.Go(func() {
			for write() {
			}
		})
	}
	stopped := make(chan struct{})
	go func() {
		writers.Wait()
		close(stopped)
	}()

	select {
	case <-enough:
	case <-stopped:
		api.t.Fatal("the writes failed before the nodes were killed")
	}
	for _, node := range nodes {
		node.Signal(syscall.SIGKILL)
	}
	for _, node := range nodes {
		node.WaitExit(patience)
	}
	<-stopped
	return got
}
