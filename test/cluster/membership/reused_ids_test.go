package membership

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Removed founders join again with their ids, and lose the leader while they catch up. The member list
// that they have by then makes them a majority.
func TestJoinersDoNotInheritVotes(t *testing.T) {
	t.Parallel()
	for founders, joiners := range map[int][]string{1: {"n1"}, 3: {"n1", "n2"}} {
		for _, snapshot := range []bool{false, true} {
			t.Run(fmt.Sprint(founders, " founders, snapshot ", snapshot), func(t *testing.T) {
				t.Parallel()
				check.Bubble(t, func(t *testing.T) {
					c := shrinkAfterALongLog(t, founders, snapshot)
					for _, id := range joiners {
						joinPartly(t, c, id)
					}
					for round := range 3 {
						time.Sleep(2 * time.Second)
						for _, id := range joiners {
							if term := harness.Term(t, c.Node(id)); term > harness.Term(t, c.Node("n3")) {
								t.Fatalf("%s has campaigned in term %d", id, term)
							}
							history := filepath.Join(c.Dir(id), "history.json")
							switch c.Stop(id); round {
							case 1:
								mustRename(t, history, history+".lost")
							case 2:
								mustRename(t, history+".lost", history)
							}
							c.Restart(id)
						}
					}
					c.Heal()
					for _, id := range joiners {
						c.WaitRole(t, id, harness.Voter)
						c.TransferTo(t, id)
					}
					c.CheckWrites(t)
				})
			})
		}
	}
}

func mustRename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// shrinkAfterALongLog returns a cluster of n3 alone. Its snapshot, or the start of its log, lists only the founders.
func shrinkAfterALongLog(t *testing.T, founders int, snapshot bool) *harness.Cluster {
	c := harness.Start(t, founders, func(cfg *cluster.Config) {
		cfg.SnapshotInterval = time.Hour
		cfg.SnapshotThreshold = 1000
		cfg.TrailingLogs = 1
	})
	for range 70 { // more than one append
		harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
	}
	for _, id := range c.Up() {
		if snapshot {
			check.Await(t, "a snapshot", c.Node(id).Snapshot)
		}
	}
	if founders == 1 {
		c.RunJoining("n3", nil)
		c.WaitRole(t, "n3", harness.Voter)
	}
	n3 := c.TransferTo(t, "n3")
	for _, id := range c.Followers("n3") {
		check.Await(t, "a removal", func() error { return n3.Remove(harness.Patient(t), id, false) })
		c.Stop(id)
	}
	c.CheckWrites(t)
	return c
}

// joinPartly lets an emptied node receive one append or snapshot from n3.
func joinPartly(t *testing.T, c *harness.Cluster, id string) {
	c.Wipe(id)
	c.Net.Delay(id, "n3", 20*time.Millisecond)
	n := c.RunJoining(id, func(cfg *cluster.Config) { cfg.Join = []string{harness.Addr("n3")} })
	check.AwaitTrue(t, "the first entries", func() bool { return n.Machine().Applied() > 0 })
	c.Net.CutBoth(id, "n3")
}
