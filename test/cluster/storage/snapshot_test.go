package storage

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// received reports whether one of a node's snapshots came from another node.
func received(t *testing.T, c *harness.Cluster, id string) bool {
	t.Helper()
	for _, name := range c.Snapshots(t, id) {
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

func TestRestartAfterSnapshots(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.ShortLog)
		made := map[string]string{}
		ids := c.Up()
		for range 2 {
			c.WaitSnapshot(t, made, ids...)
			for _, id := range ids {
				c.Kill(id)
			}
			for _, id := range ids {
				c.Restart(id)
			}
			c.CheckLinks(t, made)
			c.WaitEqual(t)
		}
	})
}

// The log entries that the follower needs have been deleted, so it receives the state as a stream.
func TestAFollowerFarBehindGetsTheState(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.ShortLog)
		keys := harness.NewKeyring(t)
		for range 2 {
			leader := c.WaitLeader()
			behind := c.Followers(leader)[0]
			c.Kill(behind)
			made := map[string]string{}
			c.WaitSnapshot(t, made, c.Up()...)
			c.WaitSnapshot(t, made, c.Up()...)
			keys.Add("while the node is down", harness.List(harness.MustTake(t, c.Node(leader), 100))...)
			c.Restart(behind)
			check.AwaitTrue(t, "a stream to "+behind, func() bool { return received(t, c, behind) })
			c.CheckLinks(t, made)
			c.WaitEqual(t)
			keys.Add("afterwards", harness.List(harness.MustTake(t, c.TransferTo(t, behind), 100))...)
			c.Kill(behind) // checks that the state is on disk and not only in memory
			c.Restart(behind)
			c.CheckLinks(t, made)
			c.WaitEqual(t)
		}
	})
}

// Only a stream can have delivered the rows: the log entries were deleted before the node joined.
func TestANewNodeGetsTheStateWhileClientsWrite(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.ShortLog)
		made := map[string]string{}
		c.WaitSnapshot(t, made, c.Up()...)
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		for _, id := range c.Up() {
			keys.TakeThrough(l, id)
		}
		l.Progress(100)
		c.RunJoining("n4", nil)
		c.WaitRole(t, "n4", harness.Voter)
		l.Progress(100)
		l.End()
		c.CheckLinks(t, made)
		c.WaitEqual(t)
	})
}

func TestFaultsWithAShortLog(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.ShortLog)
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		for _, id := range c.Up() {
			keys.TakeThrough(l, id)
		}
		for _, f := range harness.Faults {
			f.Run(t, c, func() { l.Progress(100) })
			l.Progress(20)
		}
		l.End()
		c.WaitEqual(t)
	})
}
