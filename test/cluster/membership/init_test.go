package membership

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

func withoutAutoInit(cfg *cluster.Config) { cfg.AutoInit = false }

// wantNoService checks that no running node issues a key, creates a link, or answers for a missing one.
func wantNoService(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, id := range c.Up() {
		n, ctx := c.Node(id), harness.Patient(t)
		check.ErrorIs(t, n.CheckInitialized(ctx), cluster.ErrNotInitialized)
		check.Equal(t, harness.IsReady(n), false)

		// These get their keys from the buffer, from a lease beside it, and from the entry with the answer.
		for _, request := range []cluster.TakeRequest{{Count: 1}, {Count: fsm.MaxTake}, {Count: 1, Idempotency: harness.Idem("job")}} {
			_, err := n.TakeKeys(ctx, request)
			check.ErrorIs(t, err, cluster.ErrNotInitialized)
		}

		const url = "https://go.dev/"
		check.ErrorIs(t, harness.Create(ctx, n, harness.LinkTo(url), nil).Err, cluster.ErrNotInitialized)
		check.ErrorIs(t, harness.Create(ctx, n, harness.AliasTo("golang", url), nil).Err, cluster.ErrNotInitialized)
		_, _, err := n.Link(ctx, cluster.Local, "golang")
		check.ErrorIs(t, err, cluster.ErrNotInitialized)
		check.ErrorIs(t, n.FindLinks(ctx, []string{"golang"}, func(int, string, *pb.Link) {}), cluster.ErrNotInitialized)
		_, err = n.List(ctx, cluster.Local, fsm.ListQuery{Limit: 1})
		check.ErrorIs(t, err, cluster.ErrNotInitialized)
		check.ErrorIs(t, n.Backup(ctx, io.Discard), cluster.ErrNotInitialized)

		// The leader pauses for a floor, so this command takes another path than other writes.
		_, err = n.UpdateKeyspace(ctx, &pb.UpdateKeyspace{Keyspace: fsm.DefaultKeyspace, Floor: 1000}, nil)
		check.ErrorIs(t, err, cluster.ErrNotInitialized)
	}
}

// backupOfALostCluster returns a backup, and a key that its cluster issued afterwards.
func backupOfALostCluster(t *testing.T) (backup []byte, laterKey string) {
	t.Helper()
	lost := harness.NewOn(t, memnet.New(), "lost", 1, nil)
	n := lost.Run("lost1")
	lost.WaitLeader()

	harness.MustCreate(t, n, harness.AliasTo("golang", "https://go.dev/"))
	backup = harness.MustBackup(t, n)
	laterKey = harness.List(harness.MustTake(t, n, 1))[0]
	lost.Stop("lost1")
	return backup, laterKey
}

func restoreWithFloor(t *testing.T, n *cluster.Node, backup []byte) error {
	_, err := n.RestoreBackup(harness.Patient(t), bytes.NewReader(backup), cluster.RestoreRequest{Floors: cluster.Floors{Auto: true}})
	return err
}

func TestANewClusterWaitsForInit(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, withoutAutoInit)
		wantNoService(t, c)
		check.Equal(t, c.Status(t).Uninitialized, true)

		// The next leader waits too.
		first := c.WaitLeader()
		c.Kill(first)
		c.WaitLeaderOther(first)
		c.Restart(first)
		c.WaitHealthy(t)
		wantNoService(t, c)

		// Only a retry may repeat the init.
		follower := c.Node(c.Followers(c.WaitLeader())[0])
		check.NoError(t, follower.Init(harness.Patient(t), harness.Idem("init")).Err)
		check.NoError(t, follower.Init(harness.Patient(t), harness.Idem("init")).Err)
		check.ErrorIs(t, follower.Init(harness.Patient(t), nil).Err, cluster.ErrAlreadyInitialized)

		for _, id := range c.Up() {
			check.NoError(t, c.Node(id).CheckInitialized(harness.Patient(t)))
			harness.MustTake(t, c.Node(id), 1)
		}
		c.WaitReady(t)
	})
}

func TestARequestThatWaitsForTheFirstLeaderGetsNoKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.New(t, 1, withoutAutoInit)
		_, err := c.Run("n1").TakeKeys(harness.Patient(t), cluster.TakeRequest{Count: 1})
		check.ErrorIs(t, err, cluster.ErrNotInitialized)
		check.Equal(t, c.Node("n1").Machine().Version(), fsm.Version)
	})
}

func TestARestoreInitializes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		backup, laterKey := backupOfALostCluster(t)
		c := harness.Start(t, 3, withoutAutoInit)
		n := c.Node("n1")

		check.NotEqual(t, restoreWithFloor(t, n, backup[:len(backup)/2]), nil)
		wantNoService(t, c)

		check.NoError(t, restoreWithFloor(t, n, backup))
		c.WaitReady(t)
		c.CheckLinks(t, map[string]string{"golang": "https://go.dev/"})
		check.NotEqual(t, harness.List(harness.MustTake(t, n, 1))[0], laterKey)
		check.ErrorIs(t, n.Init(harness.Patient(t), nil).Err, cluster.ErrAlreadyInitialized)
	})
}

func TestARestoreAfterAMistakenInit(t *testing.T) {
	t.Parallel()
	for name, takesKey := range map[string]bool{"before the first key": false, "after it": true} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				backup, _ := backupOfALostCluster(t)
				c := harness.Start(t, 1, withoutAutoInit)
				check.NoError(t, c.Node("n1").Init(harness.Patient(t), nil).Err)

				// These requests look into the leader's buffer, but ask for no key.
				n, ctx := c.Node("n1"), harness.Patient(t)
				_, outcome := n.ExcludeKeys(ctx, "", []string{"abcdef"}, cluster.ExcludeOptions{DryRun: true}, nil)
				check.NoError(t, outcome.Err)
				guessed := &pb.CreateLink{TakenKey: "abcdef", Link: &pb.Link{Url: "https://go.dev/"}}
				check.ErrorIs(t, harness.Create(ctx, n, guessed, nil).Err, fsm.ErrKeyNotTaken)

				if takesKey {
					harness.MustTake(t, n, 1)
				}

				// A crash loses the leader's buffer, so the log alone must show whether a key was issued.
				// The second crash hits a leader that began its term after the init.
				for range 2 {
					time.Sleep(time.Minute)
					c.Kill("n1")
					c.Restart("n1")
					c.WaitReady(t)
				}

				err := restoreWithFloor(t, c.Node("n1"), backup)
				if takesKey {
					check.Error(t, err, "kgs keys exclude")
				} else {
					check.NoError(t, err)
				}
			})
		})
	}
}

func TestAutoInitWorksAfterTheFirstStart(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, withoutAutoInit)
		c.Stop("n1")

		cfg := c.Config("n1")
		cfg.AutoInit = true
		harness.MustTake(t, c.RunWith(cfg), 1)
	})
}

// A node with AutoInit would issue keys if it led first.
func TestFoundersMustAgreeOnAutoInit(t *testing.T) {
	t.Parallel()
	for waits, reason := range map[string]string{
		"n1": "has --auto-init, so it would issue keys",
		"n2": "this node has --auto-init, but n2 does not",
	} {
		t.Run(waits, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.New(t, 2, func(cfg *cluster.Config) { cfg.AutoInit = cfg.NodeID != waits })
				c.Run("n1")
				c.Run("n2")
				c.WaitFatal(t, "n1", reason)
				noCluster(t, c)
			})
		})
	}
}
