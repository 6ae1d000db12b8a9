package storage

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/crashfs"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// These tests check what a node may conclude from a state that is older than its log.

// volatileDisk loses all unsynced data when the power fails. Raft's log syncs every write.
type volatileDisk struct {
	files *crashfs.FS
	log   *raft.InmemStore
}

func newVolatileDisk() *volatileDisk {
	return &volatileDisk{crashfs.New(), raft.NewInmemStore()}
}

func (d *volatileDisk) Files() vfs.FS                       { return d.files }
func (d *volatileDisk) OpenLog(string) (cluster.Log, error) { return volatileLog{d.log}, nil }

type volatileLog struct{ *raft.InmemStore }

func (volatileLog) Close() error { return nil }

// afterPowerLoss returns the disk as the next process finds it.
func (d *volatileDisk) afterPowerLoss(t *testing.T) *volatileDisk {
	t.Helper()
	next := &volatileDisk{d.files.CrashClone(vfs.CrashCloneCfg{}), raft.NewInmemStore()}
	first, err1 := d.log.FirstIndex()
	last, err2 := d.log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for i := first; i <= last && last > 0; i++ {
		var entry raft.Log
		if err := errors.Join(d.log.GetLog(i, &entry), next.log.StoreLog(&entry)); err != nil {
			t.Fatal(err)
		}
	}
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "Committed"} {
		if v, err := d.log.GetUint64([]byte(key)); err == nil {
			_ = next.log.SetUint64([]byte(key), v)
		}
	}
	if v, err := d.log.Get([]byte("LastVoteCand")); err == nil {
		_ = next.log.Set([]byte("LastVoteCand"), v)
	}
	return next
}

// volatileDisks assigns each node a volatileDisk.
type volatileDisks struct {
	mu  sync.Mutex
	all map[string]*volatileDisk
}

func (d *volatileDisks) tune(cfg *cluster.Config) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all[cfg.NodeID] == nil {
		d.all[cfg.NodeID] = newVolatileDisk()
	}
	cfg.Disk = d.all[cfg.NodeID]
}

// replace gives a node another disk, or an empty one if by is nil, and returns the old disk.
func (d *volatileDisks) replace(id string, by *volatileDisk) (old *volatileDisk) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old, d.all[id] = d.all[id], by
	return old
}

// powerLoss ends the nodes at once without flushing anything.
func (d *volatileDisks) powerLoss(t *testing.T, c *harness.Cluster, ids ...string) {
	t.Helper()
	for _, id := range ids {
		c.Net.Down(id)
	}
	for _, id := range ids {
		d.replace(id, d.replace(id, nil).afterPowerLoss(t))
		c.Kill(id)
	}
}

// startVolatile starts three nodes that know each other. n1 leads.
func startVolatile(t *testing.T) (*harness.Cluster, *volatileDisks) {
	t.Helper()
	disks := &volatileDisks{all: map[string]*volatileDisk{}}
	c := harness.Start(t, 3, disks.tune)
	c.WaitRegistered(t)
	c.TransferTo(t, "n1")
	return c, disks
}

// replaceAsDocumented replaces the disk of n3 by an empty one, following the documentation.
func replaceAsDocumented(t *testing.T, c *harness.Cluster, disks *volatileDisks) (old *volatileDisk) {
	t.Helper()
	c.WaitHealthy(t)
	c.Remove(t, "n3")
	old = disks.replace("n3", nil)
	c.RunJoining("n3", nil)
	c.WaitRole(t, "n3", harness.Voter)
	return old
}

// aloneTogether isolates n1 and n3 from n2. Then it takes keys and creates a link.
func aloneTogether(t *testing.T, c *harness.Cluster, given *harness.Keyring) (key string) {
	t.Helper()
	c.Net.CutBoth("n2", "n1")
	c.Net.CutBoth("n2", "n3")
	for range 5 {
		given.Add("before", harness.List(harness.MustTake(t, c.Node("n1"), 2000))...)
	}
	return harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/acknowledged"))
}

// Two nodes come back after a power loss. One has an empty disk, or an old one that had been replaced.
// The other has lost its latest state. The two must not elect a leader, because it would issue keys
// twice and deny existing links.
func TestAPowerLossAndAForgetfulDisk(t *testing.T) {
	for _, disk := range []string{"empty", "removed"} {
		t.Run(disk, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := startVolatile(t)
				var found *volatileDisk
				if disk == "removed" {
					found = replaceAsDocumented(t, c, disks)
				}
				given := harness.NewKeyring(t)
				key := aloneTogether(t, c, given)
				disks.powerLoss(t, c, "n1", "n2", "n3")
				c.Net.HealAll()
				good := disks.replace("n3", found)
				c.Run("n2")
				c.Run("n3")
				<-time.After(time.Minute)
				if leader := c.Leader(); leader != "" {
					t.Errorf(`%s leads, want ""`, leader)
				}
				c.WaitFatal(t, "n3", "")
				if disk == "removed" {
					c.Kill("n3")
					disks.replace("n3", good)
					c.Run("n3")
				}
				c.Run("n1")
				n := c.Node(c.WaitLeader())
				want := "http://example.com/acknowledged"
				if _, link, err := n.Link(harness.Patient(t), cluster.Linearizable, key); err != nil || link.Url != want {
					t.Errorf("the acknowledged link: got %v, %v; want Url = %q and no error",
						link, err, want)
				}
				given.Add("after", harness.List(harness.MustTake(t, n, 2000))...)
			})
		})
	}
}

// After a crash, the state can have outdated members and tokens. A node replays its committed log entries before it
// starts raft.
//
// Two of three nodes come back with all their data. One of them got its disk as a replacement after the other
// one last flushed its state.
func TestAPowerLossAfterADiskWasReplaced(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startVolatile(t)
		c.Stop("n2") // flushes its state
		c.Restart("n2")
		replaceAsDocumented(t, c, disks)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		disks.powerLoss(t, c, "n1", "n2", "n3")
		c.Run("n2")
		c.Run("n3")
		c.CheckLinks(t, map[string]string{key: "http://example.com/"})
		c.CheckWrites(t)
		for _, id := range c.Up() {
			if err := c.Fatal(id); err != nil {
				t.Errorf("%s: %v", id, err)
			}
		}
	})
}

// Two of three nodes come back, and only one of them knows that it had become a voter. The other one must
// vote for it, because its own log is shorter.
func TestAPowerLossAfterAPromotion(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := &volatileDisks{all: map[string]*volatileDisk{}}
		c := harness.Start(t, 2, func(cfg *cluster.Config) {
			disks.tune(cfg)
			cfg.Heartbeat, cfg.Election = 3*time.Second, 3*time.Second // n1 leads until n3 is a voter, too
		})
		c.WaitRegistered(t)
		c.TransferTo(t, "n1")
		c.RunJoining("n3", nil)
		c.WaitRole(t, "n3", harness.Nonvoter)
		harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/")) // commits the addition of n3, which needs n2
		check.AwaitTrue(t, "n3 is ready, which needs n2 too", func() bool { return harness.IsReady(c.Node("n3")) })
		c.Net.CutBoth("n2", "n1")
		c.Net.CutBoth("n2", "n3")
		c.WaitRole(t, "n3", harness.Voter)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		disks.powerLoss(t, c, "n1", "n2", "n3")
		c.Net.HealAll()
		c.Run("n2")
		c.RunJoining("n3", nil) // it knows that it has joined before
		c.CheckLinks(t, map[string]string{key: "http://example.com/"})
		c.CheckWrites(t)
	})
}

// One of three nodes comes back. It has no leader, but continues to redirect. It cannot know that the last
// write before the power loss was committed, unless there was time to record it.
func TestTheOnlySurvivorOfAPowerLossRedirects(t *testing.T) {
	for name, idle := range map[string]time.Duration{"during writes": 0, "after a quiet moment": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := startVolatile(t)
				var made []string
				for range 20 {
					made = append(made, harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/")))
				}
				if idle == 0 {
					made = made[:len(made)-1]
				}
				if err := c.Node("n3").Machine().WaitApplied(harness.Patient(t), c.Node("n1").Machine().Applied()); err != nil {
					t.Fatal(err)
				}
				<-time.After(idle)
				disks.powerLoss(t, c, "n1", "n2", "n3")
				n := c.Run("n3")
				for i, key := range made {
					want := "http://example.com/"
					if _, link, err := n.Link(harness.Within(t, harness.ClientDeadline), cluster.Local, key); err != nil || link.Url != want {
						t.Fatalf("link %d: got %v, %v; want Url = %q and no error",
							i, link, err, want)
					}
				}
			})
		})
	}
}

// After a power loss, a node knows everything it has acknowledged as soon as it answers, even without a
// leader: a changed link, a revoked token and the version of the command set.
func TestANodeKnowsAfterAPowerLossWhatItAcknowledged(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := &volatileDisks{all: map[string]*volatileDisk{}}
		c := harness.Start(t, 1, disks.tune)
		c.WaitNewestCommands(t)
		n := c.Node("n1")
		if _, err := n.CreateToken(harness.Patient(t), &pb.CreateToken{Role: pb.Role_ADMIN, Name: "boss"}); err != nil {
			t.Fatal(err)
		}
		left, err := n.CreateToken(harness.Patient(t), &pb.CreateToken{Role: pb.Role_ADMIN, Name: "left the company"})
		if err != nil {
			t.Fatal(err)
		}
		harness.MustCreate(t, n, harness.AliasTo("price-list", "http://example.com/old"))
		c.Stop("n1")
		n = c.Restart("n1")
		url := "http://example.com/new"
		if o := harness.Update(harness.Patient(t), n, &pb.UpdateLink{Key: "price-list", Url: &url}, nil); o.Err != nil {
			t.Fatal(o.Err)
		}
		if o := n.RevokeToken(harness.Patient(t), left.ID, nil); o.Err != nil {
			t.Fatal(o.Err)
		}
		disks.powerLoss(t, c, "n1")
		n = c.Run("n1")
		if _, link, err := n.Link(harness.Patient(t), cluster.Local, "price-list"); err != nil || link.Url != url {
			t.Errorf("the changed link: got %v, %v; want Url = %q and no error", link, err, url)
		}
		if b, err := n.Authenticate(harness.Patient(t), left.Text); err != nil || b.Role != pb.Role_NO_ROLE {
			t.Errorf("the revoked token: got %v, %v; want Role = %v and no error",
				b, err, pb.Role_NO_ROLE)
		}
		forwards := &pb.CreateLink{Link: &pb.Link{Url: url, ForwardQuery: true}}
		disks.powerLoss(t, c, "n1")
		if o := harness.Create(harness.Patient(t), c.Run("n1"), forwards, nil); o.Err != nil {
			t.Errorf("a link that needs the new version: %v", o.Err)
		}
		if o := harness.Create(harness.Patient(t), c.RunJoining("n2", nil), forwards, nil); o.Err != nil {
			t.Errorf("the same link through a node that has just joined: %v", o.Err)
		}
	})
}

// A token was revoked while a node was isolated. It cannot change anything through that node, even if the
// node reconnects before the request ends.
func TestARevokedTokenChangesNothingThroughANodeThatWasCutOff(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.Node(c.WaitLeader())
		if _, err := leader.CreateToken(harness.Patient(t), &pb.CreateToken{Role: pb.Role_ADMIN, Name: "boss"}); err != nil {
			t.Fatal(err)
		}
		left, err := leader.CreateToken(harness.Patient(t), &pb.CreateToken{Role: pb.Role_ADMIN, Name: "left the company"})
		if err != nil {
			t.Fatal(err)
		}
		others := c.Followers(leader.ID())
		away := c.Node(others[0])
		if b, err := away.AuthenticateChange(harness.Patient(t), left.Text); err != nil || b.Role != pb.Role_ADMIN {
			t.Fatalf("got %+v, %v; want Role = %v and no error", b, err, pb.Role_ADMIN)
		}
		c.Net.CutBoth(others[0], others[1])
		c.Net.CutBoth(others[0], leader.ID())
		if o := leader.RevokeToken(harness.Patient(t), left.ID, nil); o.Err != nil {
			t.Fatal(o.Err)
		}
		<-time.After(harness.Heartbeat)
		if _, err := away.AuthenticateChange(harness.Within(t, time.Second), left.Text); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("isolated: got %v, want ErrNoLeader", err)
		}
		if b, err := away.Authenticate(harness.Patient(t), left.Text); err != nil || b.Role != pb.Role_ADMIN {
			t.Errorf("read while isolated: got %v, %v; want Role = %v and no error",
				b, err, pb.Role_ADMIN)
		}
		time.AfterFunc(time.Second, c.Net.HealAll)
		if b, err := away.AuthenticateChange(harness.Patient(t), left.Text); err != nil || b.Role != pb.Role_NO_ROLE {
			t.Errorf("after reconnecting: got %v, %v; want Role = %v and no error",
				b, err, pb.Role_NO_ROLE)
		}
	})
}

// An old copy of a data directory is restored from a file backup. It lacks the votes that its node has cast
// since, so the node could vote for a candidate that lacks acknowledged entries.
func TestAnOldCopyOfADataDirectoryIsRefused(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startVolatile(t)
		c.Stop("n3")
		copied := disks.replace("n3", nil).afterPowerLoss(t)
		disks.replace("n3", copied.afterPowerLoss(t))
		c.Run("n3")
		check.AwaitTrue(t, "n3 is back", func() bool { return harness.IsReady(c.Node("n3")) })
		given := harness.NewKeyring(t)
		key := aloneTogether(t, c, given)
		c.Stop("n3")
		c.Stop("n1")
		c.Net.HealAll()
		disks.replace("n3", copied)
		c.Run("n3")
		c.WaitFatal(t, "n3", "old copy")
		c.Restart("n1")
		want := "http://example.com/acknowledged"
		if _, link, err := c.Node(c.WaitLeader()).Link(harness.Patient(t), cluster.Linearizable, key); err != nil || link.Url != want {
			t.Errorf("the acknowledged link: got %v, %v; want Url = %q and no error",
				link, err, want)
		}
		given.Add("after", harness.List(harness.MustTake(t, c.Node("n2"), 2000))...)
	})
}
