package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// noRestores is a file system on which a snapshot can be received, but not restored.
type noRestores struct {
	vfs.FS
	on atomic.Bool
}

func (f *noRestores) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	inNewState := strings.Contains(name, "/state-") && !strings.Contains(name, "/state-000001/")
	if f.on.Load() && inNewState {
		return nil, &fs.PathError{Op: "create", Path: name, Err: syscall.EDQUOT}
	}
	return f.FS.Create(name, category)
}

// stuckVoter is a cluster in which one voter needs a snapshot and fails to restore it. The snapshot of
// the other follower is older than the leader's.
type stuckVoter struct {
	*harness.Cluster
	leader, stuck, other string
	files                *noRestores
	keys                 []string
}

func startStuckVoter(t *testing.T) stuckVoter {
	disks, files := harness.MemDisks{}, map[string]*noRestores{}
	c := stuckVoter{Cluster: harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		if id := cfg.NodeID; files[id] == nil {
			files[id] = &noRestores{FS: disks[id].FS}
			disks[id].FS = files[id]
		}
		cfg.SnapshotThreshold, cfg.TrailingLogs = 1<<30, 3
	})}
	c.WaitRegistered(t)
	c.WaitEqual(t)
	c.leader = c.WaitLeader()
	c.stuck, c.other = c.Followers(c.leader)[0], c.Followers(c.leader)[1]
	c.Stop(c.stuck)
	for _, id := range []string{c.other, c.leader} {
		for range 10 {
			c.keys = append(c.keys, harness.MustCreate(t, c.Node(id), harness.LinkTo(fmt.Sprint("http://example.com/", len(c.keys)))))
		}
		if err := c.Node(id).Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	c.files = files[c.stuck]
	c.files.on.Store(true)
	c.Restart(c.stuck)
	<-time.After(5 * time.Second)
	return c
}

// The voter answers and reports no fault, but a write that needs it would wait.
func TestP9_ARemovalDoesNotRelyOnAVoterThatNeedsASnapshot(t *testing.T) {
	refused := func(t *testing.T, n *cluster.Node, id, reason string) {
		if err := n.Remove(harness.Within(t, harness.ClientDeadline), id, false); !errors.Is(err, cluster.ErrRefused) ||
			!strings.Contains(err.Error(), reason) {
			t.Errorf("got %v, want a refusal with %q", err, reason)
		}
	}
	t.Run("in transit", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			c, _, leader, _, other := sendsItsState(t, 0, false)
			refused(t, c.Node(leader), other, "being sent the whole state")
		})
	})
	t.Run("between attempts", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			c := startStuckVoter(t)
			refused(t, c.Node(c.leader), c.other, c.stuck+": it")
		})
	})
}

// Raft keeps a snapshot whose restore failed. kgs deletes it.
//
// The next leader has an older snapshot than the one that the voter could not restore.
func TestP8_ASnapshotThatWasNotRestoredDoesNotCount(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := startStuckVoter(t)
				c.TransferTo(t, c.other)
				if restarts {
					<-time.After(3 * time.Second)
					synctest.Wait() // between two attempts: the start would repeat an interrupted restore
					c.Stop(c.stuck)
					c.Restart(c.stuck)
				}
				c.files.on.Store(false)
				<-time.After(15 * time.Second) // raft's longest pause between attempts is 10 s
				c.WaitEqual(t)
				for _, key := range c.keys {
					if _, _, err := c.Node(c.stuck).Link(harness.Within(t, time.Second), cluster.Linearizable, key); err != nil {
						t.Fatalf("%s: %v", key, err)
					}
				}
			})
		})
	}
}

func TestP13_TheStatusSaysWhyASnapshotFails(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startStuckVoter(t)
		for _, n := range c.Status(t).Nodes {
			if n.ID == c.stuck {
				check.Contains(t, n.Problem, "the last attempt has failed: ")
				check.Equal(t, n.CatchUp, "retrying")
				check.Contains(t, n.Problem, syscall.EDQUOT.Error())
			}
		}
	})
}
