package harness

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// IsReady reports whether all readiness checks of a node pass.
func IsReady(n *cluster.Node) bool {
	for _, check := range n.Ready() {
		if !check.OK {
			return false
		}
	}
	return true
}

// WaitReady waits until all running nodes are ready.
func (c *Cluster) WaitReady(t *testing.T) {
	t.Helper()
	for _, id := range c.Up() {
		check.AwaitTrue(t, id+" is ready", func() bool { return IsReady(c.Node(id)) })
	}
}

// WaitNewestCommands waits until the cluster uses the newest version of the command set.
func (c *Cluster) WaitNewestCommands(t testing.TB) {
	t.Helper()
	for _, id := range c.Up() {
		check.AwaitTrue(t, id+" uses the newest version of the command set", func() bool {
			return c.Node(id).Machine().Version() == fsm.Version
		})
	}
}

// CheckLinks checks that every link is the same on every node, at both read levels.
func (c *Cluster) CheckLinks(t *testing.T, links map[string]string) {
	t.Helper()
	for _, id := range c.Up() {
		for key, url := range links {
			for _, level := range []cluster.Level{cluster.Local, cluster.Linearizable} {
				_, link, err := c.Node(id).Link(Patient(t), level, key)
				if err != nil {
					t.Errorf("%s on %s: %v", key, id, err)
				} else if link.Url != url {
					t.Errorf("%s on %s: %q, want %q", key, id, link.Url, url)
				}
			}
		}
	}
}

// CheckWrites checks that every running node accepts a write and that all nodes apply it.
func (c *Cluster) CheckWrites(t *testing.T) {
	t.Helper()
	made := map[string]string{}
	for _, id := range c.Up() {
		made[MustCreate(t, c.Node(id), LinkTo("http://example.com/"+id))] = "http://example.com/" + id
	}
	c.CheckLinks(t, made)
	c.WaitEqual(t)
}

// ShortLog makes a node take frequent snapshots and retain few log entries.
func ShortLog(cfg *cluster.Config) {
	cfg.SnapshotInterval = 50 * time.Millisecond
	cfg.SnapshotThreshold, cfg.TrailingLogs = 20, 5
}

// Snapshots returns the files that describe the snapshots of a node.
func (c *Cluster) Snapshots(t *testing.T, id string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(c.Dir(id), "snapshots", "*.json"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// WaitSnapshot writes links until each of the nodes has taken another snapshot.
func (c *Cluster) WaitSnapshot(t *testing.T, made map[string]string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		before := fmt.Sprint(c.Snapshots(t, id))
		check.AwaitTrue(t, "a snapshot on "+id, func() bool {
			url := fmt.Sprintf("http://example.com/%d", len(made))
			made[MustCreate(t, c.Node(id), LinkTo(url))] = url
			return fmt.Sprint(c.Snapshots(t, id)) != before
		})
	}
}

// ManualSnapshots makes a node take snapshots only when the test asks, and then retain one entry.
func ManualSnapshots(cfg *cluster.Config) {
	cfg.SnapshotInterval = time.Hour
	cfg.SnapshotThreshold = 1000
	cfg.TrailingLogs = 1
}
