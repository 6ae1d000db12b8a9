package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/harness"
)

// shortLog makes a node take frequent snapshots and retain few log entries.
func shortLog(cfg *cluster.Config) {
	cfg.SnapshotInterval = 50 * time.Millisecond
	cfg.SnapshotThreshold, cfg.TrailingLogs = 20, 5
}

// notes returns the files that describe the snapshots of a node.
func notes(t *testing.T, c *harness.Cluster, id string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(c.Dir(id), "snapshots", "*.json"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// received reports whether one of a node's snapshots came from another node.
func received(t *testing.T, c *harness.Cluster, id string) bool {
	t.Helper()
	for _, name := range notes(t, c, id) {
		data, err := os.ReadFile(name)
		if errors.Is(err, os.ErrNotExist) {
			continue // just replaced by a newer one
		}
		var note struct{ Received bool }
		if err := errors.Join(err, json.Unmarshal(data, &note)); err != nil {
			t.Fatal(err)
		}
		if note.Received {
			return true
		}
	}
	return false
}

// awaitSnapshot writes links until each of the nodes has taken another snapshot.
func awaitSnapshot(t *testing.T, c *harness.Cluster, made map[string]string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		before := fmt.Sprint(notes(t, c, id))
		check.AwaitTrue(t, "a snapshot on "+id, func() bool {
			url := fmt.Sprintf("http://example.com/%d", len(made))
			made[mustCreate(t, c.Node(id), linkTo(url))] = url
			return fmt.Sprint(notes(t, c, id)) != before
		})
	}
}

func TestRestartAfterSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := harness.Start(t, 3, shortLog)
		made := map[string]string{}
		ids := c.Up()
		for range 2 {
			awaitSnapshot(t, c, made, ids...)
			for _, id := range ids {
				c.Kill(id)
			}
			for _, id := range ids {
				c.Restart(id)
			}
			resolves(t, c, made)
			c.WaitEqual(t)
		}
	})
}

// The log entries that the follower needs have been deleted, so it receives the state as a stream.
func TestAFollowerFarBehindGetsTheState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := harness.Start(t, 3, shortLog)
		keys := newKeyring(t)
		for range 2 {
			leader := c.WaitLeader()
			behind := c.Followers(leader)[0]
			c.Kill(behind)
			made := map[string]string{}
			awaitSnapshot(t, c, made, c.Up()...)
			awaitSnapshot(t, c, made, c.Up()...)
			keys.add("while the node is down", list(mustTake(t, c.Node(leader), 100))...)
			c.Restart(behind)
			check.AwaitTrue(t, "a stream to "+behind, func() bool { return received(t, c, behind) })
			resolves(t, c, made)
			c.WaitEqual(t)
			keys.add("afterwards", list(mustTake(t, mustTransferTo(t, c, behind), 100))...)
			c.Kill(behind) // checks that the state is on disk and not only in memory
			c.Restart(behind)
			resolves(t, c, made)
			c.WaitEqual(t)
		}
	})
}

// Only a stream can have delivered the rows: the log entries were deleted before the node joined.
func TestANewNodeGetsTheStateWhileClientsWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := harness.Start(t, 3, shortLog)
		made := map[string]string{}
		awaitSnapshot(t, c, made, c.Up()...)
		l, keys := newLoad(t, c), newKeyring(t)
		for _, id := range c.Up() {
			keys.takeThrough(l, id)
		}
		l.progress(100)
		c.RunJoining("n4", nil)
		awaitRole(t, c, "n4", voter)
		l.progress(100)
		l.end()
		resolves(t, c, made)
		c.WaitEqual(t)
	})
}

func TestFaultsWithAShortLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := harness.Start(t, 3, shortLog)
		l, keys := newLoad(t, c), newKeyring(t)
		for _, id := range c.Up() {
			keys.takeThrough(l, id)
		}
		for _, f := range faults {
			f.run(t, c, func() { l.progress(100) })
			l.progress(20)
		}
		l.end()
		c.WaitEqual(t)
	})
}
