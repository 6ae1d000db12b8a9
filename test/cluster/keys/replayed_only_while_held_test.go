package keys

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// job is a request for keys with an idempotency key, and its first answer.
type job struct {
	request cluster.TakeRequest
	first   cluster.Keys
}

func runJob(t *testing.T, n *cluster.Node, name, space string, count int) job {
	t.Helper()
	request := cluster.TakeRequest{Keyspace: space, Count: count, Idempotency: harness.Idem(name)}
	first, err := n.TakeKeys(harness.Patient(t), request)
	check.NoError(t, err)
	return job{request: request, first: first}
}

// giveBack returns the job's keys from this index on.
func (j job) giveBack(t *testing.T, n *cluster.Node, from int) {
	t.Helper()
	check.NoError(t, n.ReturnKeys(harness.Patient(t), "", j.first.Receipt, harness.List(j.first)[from:], nil).Err)
}

func (j job) wantReplayed(t *testing.T, n *cluster.Node) {
	t.Helper()
	again, err := n.TakeKeys(harness.Within(t, 5*time.Second), j.request)
	check.NoError(t, err)
	check.True(t, again.Replayed, "the answer is a replay")
	check.DeepEqual(t, harness.List(again), harness.List(j.first))
}

func (j job) wantRefused(t *testing.T, n *cluster.Node, want error) {
	t.Helper()
	_, err := n.TakeKeys(harness.Within(t, 5*time.Second), j.request)
	check.ErrorIs(t, err, want)
	check.Contains(t, err.Error(), "use a new idempotency key")
}

func TestP1_ReturnedKeysAreNotReplayed(t *testing.T) {
	t.Parallel()
	recoverAlone := func(t *testing.T, c *harness.Cluster) {
		for _, id := range c.Up() {
			c.Stop(id)
		}

		// A cluster of one node is only recovered with a floor.
		var floors cluster.Floors
		check.NoError(t, floors.Set("orders=1"))
		stopped := check.Must(cluster.OpenStopped(c.Config("n1")))
		check.NoError(t, errors.Join(stopped.Recover(floors), stopped.Close()))
		c.Restart("n1")
		c.WaitLeader()
	}
	restore := func(t *testing.T, c *harness.Cluster) {
		harness.MustRestore(t, c.Node("n1"), harness.MustBackup(t, c.Node("n1")))
	}
	raiseFloor := func(t *testing.T, c *harness.Cluster) {
		_, err := c.Node("n1").UpdateKeyspace(harness.Patient(t), &pb.UpdateKeyspace{Keyspace: "orders", Floor: 500_000}, nil)
		check.NoError(t, err)
	}

	for name, events := range map[string][]func(*testing.T, *harness.Cluster){
		"nothing":                  nil,
		"a floor":                  {raiseFloor},
		"a restore":                {restore},
		"two restores":             {restore, restore},
		"a recovery":               {recoverAlone},
		"two recoveries":           {recoverAlone, recoverAlone},
		"a recovery, then a floor": {recoverAlone, raiseFloor},
	} {
		t.Run("after "+name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				c.WaitNewestCommands(t)
				n := c.Node("n1")

				// The blocklist splits each answer into several grants. A smaller key space replays nothing after a disaster.
				orders := harness.WithForm(orderNumbers, &pb.Keyspace{Name: "orders", Blocklist: []string{"123", "456", "789"}})
				orders.Length = 11
				harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: orders})
				kept := runJob(t, n, "kept", "orders", 1000)
				all := runJob(t, n, "all", "orders", 1000)
				last := runJob(t, n, "last", "orders", 1000)
				all.giveBack(t, n, 0)
				last.giveBack(t, n, 999)

				for _, event := range events {
					event(t, c)
				}

				n = c.Node("n1")
				kept.wantReplayed(t, n)
				all.wantRefused(t, n, fsm.ErrKeysReturned)
				last.wantRefused(t, n, fsm.ErrKeysReturned)
			})
		})
	}
}

// The backup still has the lease of the returned key, and lacks the lease of the later request.
func TestP1_AnOldBackupHidesNoReturn(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		n := c.Node("n1")
		returned := runJob(t, n, "returned", "", 3)
		backup := harness.MustBackup(t, n)
		returned.giveBack(t, n, 2)
		later := runJob(t, n, "later", "", 3)

		harness.MustRestore(t, n, backup)
		returned.wantRefused(t, n, fsm.ErrKeysReturned)
		later.wantReplayed(t, n)
	})
}

// A backup with entries that the log has lost keeps no lease, so all keys are merely burned.
func TestP5_KeysAreReplayedAfterARestoreThatKeepsNoLeases(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitNewestCommands(t)
		leader := c.WaitLeader()
		survivor := c.Followers(leader)[0]
		kept := runJob(t, c.Node(survivor), "kept", "", 3)
		harness.MustCreateMany(t, c.Node(survivor), 2) // the survivor learns that the lease is committed

		c.Stop(survivor)
		harness.MustCreateMany(t, c.Node(leader), 20)
		ahead := harness.MustBackup(t, c.Node(leader))
		for _, id := range c.Up() {
			c.Stop(id)
		}
		harness.Recover(t, c.Config(survivor))
		n := c.Restart(survivor)
		c.WaitLeader()

		var floors cluster.Floors
		check.NoError(t, floors.Set("auto"))
		_, err := harness.Restore(harness.Patient(t), n, ahead, cluster.RestoreRequest{Floors: floors})
		check.NoError(t, err)
		check.Equal(t, check.Must(n.Machine().IsHandedOut(harness.List(kept.first)[0])), false)
		kept.wantReplayed(t, n)
	})
}

func TestP1_EachPartAndTierOfAReplayIsChecked(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.NoJumps = true })
		c.WaitNewestCommands(t)
		harness.MustCreateKeyspace(t, c.Node("n1"), &pb.CreateKeyspace{Keyspace: harness.WithForm(orderNumbers, &pb.Keyspace{
			Name: "orders",
			Grow: new(true),
		}), Floor: orderNumbers.Size() - 200})

		// A reserved word takes a position of the first lease, so the request needs a second one.
		perm, _, err := c.Node("n1").Machine().Space("orders")
		check.NoError(t, err)
		cfg := c.Config("n1")
		cfg.Reserved = []string{string(perm.AppendKey(nil, orderNumbers.Size()-100))}
		c.Stop("n1")
		n := c.RunWith(cfg)
		inParts := runJob(t, n, "in parts", "orders", 150)
		keys := harness.List(inParts.first)
		check.NotEqual(t, check.Must(n.Machine().Key("orders", keys[0])).Row.Lease, check.Must(n.Machine().Key("orders", keys[149])).Row.Lease)

		longer := runJob(t, n, "longer", "orders", 150)
		check.Equal(t, longer.first.Length, inParts.first.Length+1)

		for _, j := range []job{inParts, longer} {
			j.wantReplayed(t, n)
			j.giveBack(t, n, 149)
			j.wantRefused(t, n, fsm.ErrKeysReturned)
		}
	})
}

func TestP11_RevokedCodesAreNotReplayed(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitNewestCommands(t)
		n := c.Node(c.Followers(c.WaitLeader())[0])
		gifts := keyspace.Space{Alphabet: keyspace.Alphabets["crockford32"], Length: 12, Prefix: "G-"}
		harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: harness.WithForm(gifts, &pb.Keyspace{Name: "gifts", Redeemable: true})})

		whole := runJob(t, n, "whole", "gifts", 3)
		oneByOne := runJob(t, n, "one by one", "gifts", 3)
		check.NoError(t, n.RevokeTake(harness.Patient(t), &pb.RevokeTake{Keyspace: "gifts", Take: whole.first.Take}, nil).Err)
		whole.wantRefused(t, n, fsm.ErrCodeRevoked)

		for _, code := range harness.List(oneByOne.first) {
			oneByOne.wantReplayed(t, n)
			_, outcome := n.ChangeCode(harness.Patient(t), &pb.ChangeCode{Keyspace: "gifts", Code: code, Action: pb.ChangeCode_REVOKE}, nil)
			check.NoError(t, outcome.Err)
		}
		oneByOne.wantRefused(t, n, fsm.ErrCodeRevoked)
	})
}

// The follower has both stored answers, but never learns of the return.
func TestP1_AStuckFollowerAsksTheLeaderBeforeItReplaysKeys(t *testing.T) {
	t.Parallel()
	for name, stuckFor := range map[string]time.Duration{"it still accepts writes": 0, "it refuses writes": 15 * time.Second} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				disks := harness.MemDisks{}
				c := harness.Start(t, 3, disks.Tune)
				c.WaitNewestCommands(t)
				leader := c.Node(c.WaitLeader())
				follower := c.Node(c.Followers(leader.ID())[0])
				kept := runJob(t, follower, "kept", "", 3)
				returned := runJob(t, follower, "returned", "", 3)

				defer disks[follower.ID()].Hang()()
				returned.giveBack(t, leader, 0)
				time.Sleep(stuckFor)
				if stuckFor > 0 {
					err := harness.Create(harness.Within(t, 5*time.Second), follower, harness.LinkTo("https://a.example/"), nil).Err
					check.ErrorIs(t, err, cluster.ErrBusy)
				}

				kept.wantReplayed(t, follower)
				returned.wantRefused(t, follower, fsm.ErrKeysReturned)

				// Without the leader, the follower cannot tell the two requests apart.
				c.Isolate(follower.ID())
				_, err := follower.TakeKeys(harness.Within(t, 5*time.Second), returned.request)
				check.True(t, harness.MayFail(err) && err != nil, fmt.Sprint("a client retries after ", err))
			})
		})
	}
}

// A node that accepts no entry answers from the stored results.
func TestP1_ReturnedKeysAreNotReplayedOnAFullDisk(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]uint64{"full": harness.DiskFull, "completely full": harness.DiskCompletelyFull} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := harness.StartOnSizedDisks(t, 1, harness.Heartbeat)
				c.WaitNewestCommands(t)
				n := c.Node("n1")
				kept := runJob(t, n, "kept", "", 3)
				returned := runJob(t, n, "returned", "", 3)
				returned.giveBack(t, n, 0)

				disks.Fill(free, "n1")
				check.AwaitTrue(t, "writes are refused", func() bool {
					return errors.Is(harness.Create(harness.Patient(t), n, harness.LinkTo("https://a.example/"), nil).Err, cluster.ErrDiskFull)
				})
				kept.wantReplayed(t, n)
				returned.wantRefused(t, n, fsm.ErrKeysReturned)
			})
		})
	}
}
