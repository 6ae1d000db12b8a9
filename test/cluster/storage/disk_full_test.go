package storage

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader's disk fills up. Leadership and the buffered keys move to a node with free space,
// and clients notice nothing.
func TestDiskFullOnTheLeader(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, time.Second) // only the disk can cost a leader its leadership
		leader := c.WaitLeader()
		known := harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/known"))
		load := harness.NewLoad(t, c)
		for _, id := range c.Up() {
			harness.Unfailing(t, load, id, known)
		}
		load.Progress(20)
		disks.Fill(harness.DiskFull, leader)
		harness.WaitDiskFull(t, c.Node(leader), true)
		next := c.WaitLeaderOther(leader)
		load.Progress(100)
		load.End()
		if s := harness.Stats(t, c.Node(next)); s.Lost != 0 {
			t.Errorf("%d keys lost, want 0", s.Lost)
		}
		disks.Fill(harness.DiskRoomy, leader)
		harness.WaitDiskFull(t, c.Node(leader), false)
		c.WaitReady(t)
		c.WaitEqual(t)
	})
}

// A cluster starts for the first time on full disks. It serves requests as soon as a majority has free space,
// without waiting for a leader that has none.
func TestDiskFullAtTheFirstStart(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		nodes int
		full  []string
		waits bool // until there is free space
	}{{1, []string{"n1"}, true}, {3, []string{"n1", "n2", "n3"}, true}, {3, []string{"n1"}, false}} {
		check.Bubble(t, func(t *testing.T) {
			d := &harness.SizedDisks{}
			c := harness.New(t, test.nodes, func(cfg *cluster.Config) { cfg.Disk = d.Of(cfg.NodeID) })
			d.Fill(harness.DiskCompletelyFull, test.full...)
			for i := range test.nodes {
				c.Run(fmt.Sprintf("n%d", i+1))
			}
			<-time.After(10 * time.Second)
			if leads := c.Leader() != ""; leads == test.waits {
				t.Errorf("%d nodes, full disks on %v: a node serves requests: %v", test.nodes, test.full, leads)
			}
			d.Fill(harness.DiskRoomy, test.full...)
			<-time.After(10 * time.Second)
			harness.MustCreate(t, c.Node(c.WaitLeader()), harness.LinkTo("http://example.com/"))
		})
	}
}

// A follower's disk fills up completely. The follower refuses changes at once, continues to redirect, and
// catches up when there is free space again.
func TestDiskCompletelyFullOnAFollower(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, harness.Heartbeat)
		leader := c.WaitLeader()
		full := c.Node(c.Followers(leader)[0])
		known := harness.MustCreate(t, full, harness.LinkTo("http://example.com/known"))
		disks.Fill(harness.DiskCompletelyFull, full.ID())
		harness.WaitDiskFull(t, full, true)
		for range 100 {
			harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
		}
		if o := harness.Create(harness.Patient(t), full, harness.LinkTo("http://example.com/"), nil); !errors.Is(o.Err, cluster.ErrDiskFull) {
			t.Errorf("create through the full node: got %v, want ErrDiskFull", o.Err)
		}
		if _, _, err := full.Link(harness.Patient(t), cluster.Local, known); err != nil {
			t.Errorf("redirect through the full node: %v", err)
		}
		harness.MustTake(t, full, 5) // taking keys needs no space on this node
		at := full.Machine().Applied()
		if leads := c.Node(leader).Machine().Applied(); leads <= at {
			t.Errorf("the full node is at log index %d and has missed nothing, the leader is at %d", at, leads)
		}
		disks.Fill(harness.DiskRoomy, full.ID())
		c.WaitEqual(t)
		harness.MustCreate(t, full, harness.LinkTo("http://example.com/"))
		c.WaitReady(t)
	})
}

// On a full disk, raft crashes at the next election. Nodes keep some disk space in reserve.
//
// All disks fill up. Changes are refused at once with the reason and have no effect. Reads of all levels
// work. Everything returns to normal when there is free space again.
func TestDiskFullEverywhere(t *testing.T) {
	t.Parallel()
	for _, level := range []struct {
		name string
		free uint64
	}{{"full", harness.DiskFull}, {"completely full", harness.DiskCompletelyFull}} {
		t.Run(level.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := harness.StartOnSizedDisks(t, 3, harness.Heartbeat)
				known := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/known"))
				c.WaitEqual(t)
				links := linkCount(t, c.Node(c.WaitLeader()))
				disks.Fill(level.free, c.Up()...)
				for _, id := range c.Up() {
					harness.WaitDiskFull(t, c.Node(id), true)
				}
				check.AwaitTrue(t, "changes are refused", func() bool {
					return errors.Is(harness.Create(harness.Patient(t), c.Node(c.WaitLeader()), harness.AliasTo("settled", "http://example.com/"), nil).Err, cluster.ErrDiskFull)
				})
				settled := linkCount(t, c.Node(c.WaitLeader()))
				if settled > links+1 {
					t.Fatalf("%d links, want at least %d", settled, links)
				}
				for _, id := range c.Up() {
					n := c.Node(id)
					want := "bytes free, needs"
					if o := harness.Create(harness.Patient(t), n, harness.LinkTo("http://example.com/"), nil); !errors.Is(o.Err, cluster.ErrDiskFull) ||
						!strings.Contains(o.Err.Error(), want) {
						t.Errorf("create through %s: got %v, want ErrDiskFull with %q",
							id, o.Err, want)
					}
					if _, _, err := n.Link(harness.Patient(t), cluster.Local, known); err != nil {
						t.Errorf("redirect through %s: %v", id, err)
					}
					if level.free == harness.DiskCompletelyFull && id != c.WaitLeader() {
						continue // it may lack entries that the others wrote before their disks filled up
					}
					if _, _, err := n.Link(harness.Patient(t), cluster.Linearizable, known); err != nil {
						t.Errorf("linearizable read from %s: %v", id, err)
					}
				}
				takeUntilRefused(t, c.Node(c.WaitLeader()))
				disks.Fill(harness.DiskRoomy, c.Up()...)
				c.WaitReady(t)
				if got := linkCount(t, c.Node(c.WaitLeader())); got != settled {
					t.Errorf("%d links, but %d before the refused changes", got, settled)
				}
				for _, id := range c.Up() {
					check.Await(t, "a link and keys through "+id, func() error {
						_, err := c.Node(id).TakeKeys(harness.Within(t, harness.ClientDeadline), cluster.TakeRequest{Count: 600})
						return errors.Join(err, harness.Create(harness.Within(t, harness.ClientDeadline), c.Node(id), harness.LinkTo("http://example.com/"), nil).Err)
					})
				}
				c.WaitEqual(t)
			})
		})
	}
}

// A key space runs out of buffered keys while all disks are full. It has keys again soon after there is free
// space, even if none were requested in the meantime.
func TestDiskFullWhileAKeySpaceRunsOut(t *testing.T) {
	for _, full := range []time.Duration{5 * time.Second, time.Minute} {
		t.Run(full.String(), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := harness.StartOnSizedDisks(t, 1, harness.Heartbeat)
				n := c.Node("n1")
				space := keyspace.Space{Alphabet: keyspace.Base62, Length: 8}
				if _, err := n.CreateKeyspace(harness.Patient(t), &pb.CreateKeyspace{Keyspace: harness.WithForm(space, &pb.Keyspace{Name: "vouchers"})}, nil); err != nil {
					t.Fatal(err)
				}
				take := func() error {
					_, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{Keyspace: "vouchers", Count: 1})
					return err
				}
				if err := take(); err != nil {
					t.Fatal(err)
				}
				disks.Fill(harness.DiskFull, "n1")
				harness.WaitDiskFull(t, n, true)
				var err error
				for err == nil { // slowly, because the leases must fail before the last key is taken
					<-time.After(10 * time.Millisecond)
					err = take()
				}
				<-time.After(full)
				if again := take(); !errors.Is(err, cluster.ErrDiskFull) || !errors.Is(again, cluster.ErrDiskFull) {
					t.Errorf("on a full disk: %v, later %v", err, again)
				}
				<-time.After(full)
				disks.Fill(harness.DiskRoomy, "n1")
				harness.WaitDiskFull(t, n, false)
				<-time.After(time.Second)
				if err := take(); err != nil {
					t.Errorf("with free space on the disk: %v", err)
				}
				link := harness.LinkTo("http://example.com/")
				link.Keyspace = "vouchers"
				harness.MustCreate(t, n, link)
			})
		})
	}
}

// takeUntilRefused empties the leader's buffer: while the disks are full, no lease can refill it.
func takeUntilRefused(t *testing.T, n *cluster.Node) {
	t.Helper()
	for range 100 {
		_, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{Count: 100})
		if errors.Is(err, cluster.ErrDiskFull) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Error("keys are leased although all disks are full")
}

func linkCount(t *testing.T, n *cluster.Node) uint64 {
	t.Helper()
	if _, err := n.Keyspaces(harness.Patient(t), cluster.Linearizable); err != nil { // makes the node catch up
		t.Fatal(err)
	}
	state, err := n.Machine().State()
	if err != nil {
		t.Fatal(err)
	}
	return state.Links
}

// A single node with a full disk refuses changes and continues to serve reads.
func TestDiskFullOnTheOnlyNode(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 1, harness.Heartbeat)
		n := c.Node("n1")
		known := harness.MustCreate(t, n, harness.LinkTo("http://example.com/"))
		disks.Fill(harness.DiskCompletelyFull, "n1")
		harness.WaitDiskFull(t, n, true)
		if o := harness.Create(harness.Patient(t), n, harness.LinkTo("http://example.com/"), nil); !errors.Is(o.Err, cluster.ErrDiskFull) {
			t.Errorf("got %v, want ErrDiskFull", o.Err)
		}
		if _, _, err := n.Link(harness.Patient(t), cluster.Linearizable, known); err != nil {
			t.Error(err)
		}
		c.Kill("n1")
		c.Restart("n1")
		n = c.Node("n1")
		check.Await(t, "a read after a restart on a full disk", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), harness.ClientDeadline)
			defer cancel()
			_, _, err := n.Link(ctx, cluster.Linearizable, known)
			return err
		})
		disks.Fill(harness.DiskRoomy, "n1")
		c.WaitReady(t)
		harness.MustCreate(t, n, harness.LinkTo("http://example.com/"))
	})
}

// A node with a full disk leaves elections to the others, unless it is the only one with the
// dead leader's last entry.
func TestDiskFullNodeStandsBack(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, time.Second) // ten of them for the others
		full := c.Followers(c.WaitLeader())[0]
		harness.MustTake(t, c.Node(full), 1) // from now on each leader leases keys, so WaitEqual awaits its followers
		disks.Fill(harness.DiskFull, full)
		harness.WaitDiskFull(t, c.Node(full), true)
		won := 0
		for range 6 {
			leader := c.WaitLeader()
			c.Kill(leader)
			if c.WaitLeader() == full {
				won++
			}
			c.Restart(leader)
			c.WaitEqual(t)
		}
		if won > 1 {
			t.Errorf("%s won %d of 6 elections although its disk is full, want at most 1",
				full, won)
		}
	})
}

// Every write to the leader's log fails immediately. Another node takes over. The failing node notices the
// lack of a leader first, but does not win the next elections.
func TestFailingLogLosesLeadership(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, harness.Heartbeat)
		leader := c.WaitLeader()
		disks.Of(leader).Failing.Store(true)
		check.Await(t, "a link through another node", func() error {
			return harness.Create(harness.Within(t, harness.ClientDeadline), c.Node(c.Followers(leader)[0]), harness.LinkTo("http://example.com/"), nil).Err
		})
		if next := c.WaitLeader(); next == leader {
			t.Errorf("%s leads although its log fails", next)
		}
		disks.Of(leader).Failing.Store(false)
		c.WaitEqual(t)
		c.WaitReady(t)
	})
}
