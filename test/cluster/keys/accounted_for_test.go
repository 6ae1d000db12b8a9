package keys

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// awaitBalance waits until every used key is accounted for: issued to a client, in the leader's buffer, or
// missing. missing checks the number of missing keys.
func awaitBalance(t *testing.T, c *harness.Cluster, keys *harness.Keyring, missing func(uint64, cluster.KeyspaceStats) error) {
	t.Helper()
	check.Await(t, "the keys to add up", func() error {
		s := harness.Stats(t, c.Node(c.WaitLeader()))
		gone := s.Used - s.Returned - s.Buffered - keys.Count()
		if err := missing(gone, s); err != nil {
			return fmt.Errorf("%w: %d handed out; %+v", err, keys.Count(), s)
		}
		return nil
	})
}

func TestP7_AHandOverUnderLoadLosesNoKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		for _, id := range c.Up() {
			harness.Takers(t, l, keys, id)
		}
		for range 8 {
			l.Progress(60)
			c.Transfer(t)
		}
		l.Progress(60)
		l.End()
		awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
			if missing != 0 || s.Lost != 0 {
				return fmt.Errorf("%d keys are missing, %d counted as lost", missing, s.Lost)
			}
			return nil
		})
	})
}

// Links that are refused or already exist use no keys: the key goes back to the buffer and is
// issued once to another client.
func TestP7_RefusedLinksUseNoKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		known := &pb.Link{Url: "http://example.com/known", Owner: "bob"}
		keys.Add("bob", harness.MustCreate(t, c.Node("n1"), &pb.CreateLink{Link: proto.CloneOf(known)}))
		idem := &pb.IdempotencyKey{Key: "once", Fingerprint: []byte("1")}
		first := harness.Create(harness.Patient(t), c.Node("n1"), harness.LinkTo("http://example.com/once"), idem)
		if first.Err != nil {
			t.Fatal(first.Err)
		}
		keys.Add("once", first.Key)
		for _, id := range c.Up() {
			harness.Takers(t, l, keys, id)
			for what, request := range map[string]struct {
				create func() *pb.CreateLink
				idem   *pb.IdempotencyKey
				want   func(cluster.Outcome) bool
			}{
				"too many": {func() *pb.CreateLink {
					return &pb.CreateLink{Link: proto.CloneOf(known), MaxLinks: 1}
				}, nil,
					func(o cluster.Outcome) bool { return errors.Is(o.Err, fsm.ErrTooManyLinks) }},
				"expired": {func() *pb.CreateLink {
					return &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/", ExpiresAt: 1}}
				}, nil,
					func(o cluster.Outcome) bool { return errors.Is(o.Err, fsm.ErrLinkTimes) }},
				"found": {func() *pb.CreateLink {
					return &pb.CreateLink{Link: proto.CloneOf(known), FindIfExists: true}
				}, nil,
					func(o cluster.Outcome) bool { return o.Err == nil && o.Found }},
				"repeated": {func() *pb.CreateLink { return harness.LinkTo("http://example.com/once") }, idem,
					func(o cluster.Outcome) bool { return o.Err == nil && o.Key == first.Key }},
			} {
				l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
					if o := harness.Create(ctx, n, request.create(), request.idem); !request.want(o) {
						t.Errorf("%s, through %s: %+v", what, id, o)
						return false
					}
					return true
				})
			}
		}
		for range 4 {
			l.Progress(500)
			c.Transfer(t)
		}
		l.Progress(500)
		l.End()
		awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
			if missing != 0 || s.Lost != 0 {
				return fmt.Errorf("%d keys are missing, %d counted as lost", missing, s.Lost)
			}
			return nil
		})
	})
}

func TestP7_AStopOfTheLeaderLosesNoKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		keys := harness.NewKeyring(t)
		for range 3 {
			for _, id := range c.Up() {
				keys.Add(id, harness.List(harness.MustTake(t, c.Node(id), 100))...)
			}
			leader := c.WaitLeader()
			c.Stop(leader)
			c.WaitLeader()
			c.Restart(leader)
		}
		awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
			if missing != 0 || s.Lost != 0 {
				return fmt.Errorf("%d keys are missing, %d counted as lost", missing, s.Lost)
			}
			return nil
		})
	})
}

// The lost keys are counted even if nobody uses their key space again.
func TestP7_AnIdleKeySpaceCountsItsLostKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		space := &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:     "idle",
			Alphabet: "0123456789",
			Length:   8,
			Prefix:   "i-",
		}}
		if _, err := c.Node(leader).CreateKeyspace(t.Context(), space, nil); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Node(leader).TakeKeys(t.Context(), cluster.TakeRequest{Keyspace: space.Keyspace.Name, Count: 1}); err != nil {
			t.Fatal(err)
		}
		c.Kill(leader)
		survivor := c.Node(c.WaitLeader())
		check.Await(t, "the lost keys to be counted", func() error {
			s, err := survivor.Keyspace(t.Context(), cluster.Linearizable, space.Keyspace.Name)
			switch {
			case err != nil:
				return err
			case s.Used < 2:
				return fmt.Errorf("%d keys are used, want more than the issued one", s.Used)
			case s.Lost < s.Used-1:
				return fmt.Errorf("%d of %d used keys are lost, want all but the issued one", s.Lost, s.Used)
			}
			return nil
		})
	})
}

// A killed leader loses at most the keys in its buffer, and the counter of lost keys is at least as high.
func TestP7_ACrashLosesAtMostTheBuffer(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const most = 2000
		c := harness.Start(t, 3, func(cfg *cluster.Config) { cfg.BufferMin, cfg.BufferMax = 1000, most })
		keys := harness.NewKeyring(t)
		const kills = 3
		for range kills {
			leader := c.WaitLeader()
			keys.Add("before", harness.List(harness.MustTake(t, c.Node(c.Followers(leader)[0]), 10))...)
			c.Kill(leader)
			survivor := c.Node(c.WaitLeader())
			keys.Add("after", harness.List(harness.MustTake(t, survivor, 10))...)
			c.Restart(leader)
		}
		awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
			switch {
			case missing == 0:
				return fmt.Errorf("the crashes have lost no keys: the test has proved nothing")
			case missing > kills*most:
				return fmt.Errorf("%d keys are missing after %d crashes", missing, kills)
			case s.Lost < missing || s.Lost > kills*most:
				return fmt.Errorf("%d keys are missing, %d counted as lost", missing, s.Lost)
			}
			return nil
		})
	})
}

// A deposed leader that is still running returns its buffered keys: none are lost, and none are issued twice.
func TestP7_ADeposedLeaderGivesItsKeysBack(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		keys := harness.NewKeyring(t)
		for range 3 {
			leader := c.WaitLeader()
			keys.Add("before", harness.List(harness.MustTake(t, c.Node(leader), 10))...)
			c.Isolate(leader)
			next := c.Node(c.WaitLeaderOther(leader))
			keys.Add("between", harness.List(harness.MustTake(t, next, 10))...)
			c.Heal()
			awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
				switch {
				case missing != 0:
					return fmt.Errorf("%d keys are missing, want none", missing)
				case s.Lost != 0:
					return fmt.Errorf("%d keys are counted as lost, want none", s.Lost)
				case s.Regained == 0:
					return errors.New("no key is counted as regained")
				}
				return nil
			})
			keys.Add("after", harness.List(harness.MustTake(t, next, 30_000))...)
			time.Sleep(time.Second) // the leader reports them to the log; it cannot know what became of a report that is cut off
		}
	})
}

// Keys that are in transit to a client when the leader is isolated are lost, and are counted as lost: the
// front end requests other keys from the next leader.
func TestP7_AnswersOfADeposedLeaderThatAreLostAreCounted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		keys := harness.NewKeyring(t)
		leader := c.WaitLeader()
		asked := c.Followers(leader)
		keys.Add("before", harness.List(harness.MustTake(t, c.Node(asked[0]), 10))...)
		for _, other := range asked {
			c.Net.Cut(leader, other) // requests arrive, the answers do not
		}
		keys.Add("meanwhile", harness.List(harness.MustTake(t, c.Node(asked[0]), 10))...)
		c.WaitLeaderOther(leader)
		c.Heal()
		awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
			switch {
			case missing == 0:
				return fmt.Errorf("no answer was lost: the test has proved nothing")
			case s.Regained == 0 || s.Lost < missing:
				return fmt.Errorf("%d keys are missing, %d counted as lost", missing, s.Lost)
			}
			return nil
		})
	})
}

// A request for more keys than the buffer can serve gets a lease of its own. If the leader never learns the
// outcome of that lease, the keys are lost and counted as lost. Keys of successful leases are not counted,
// even if a transfer or a crash follows immediately.
func TestP7_LeasesPastTheBufferAreAccountedFor(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const large = 3000 // the buffer holds 4000 at most
		c := harness.Start(t, 3, func(cfg *cluster.Config) { cfg.Heartbeat, cfg.Election = time.Second, time.Second })
		keys := harness.NewKeyring(t)
		for _, id := range c.Up() {
			keys.Add("whole", harness.List(harness.MustTake(t, c.Node(id), large))...)
			c.Transfer(t)
		}
		awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
			if missing != 0 || s.Lost != 0 {
				return fmt.Errorf("%d keys are missing, %d counted as lost after transfers", missing, s.Lost)
			}
			return nil
		})
		var gone uint64
		for range 10 { // several times, because an append in flight may keep the lease from reaching the others
			leader := c.WaitLeader()
			for _, other := range c.Followers(leader) {
				c.Net.Cut(other, leader) // the entry arrives, the answers do not
			}
			if k, err := c.Node(leader).TakeKeys(harness.Within(t, harness.ClientDeadline), cluster.TakeRequest{Count: large}); err == nil {
				keys.Add("succeeded in spite of the cut", harness.List(k)...)
			}
			c.WaitLeaderOther(leader)
			c.Heal()
			c.WaitEqual(t)
			s := harness.Stats(t, c.Node(c.WaitLeader()))
			before := gone
			if gone = s.Used - s.Returned - s.Buffered - keys.Count(); gone < before+large {
				continue
			}
			awaitBalance(t, c, keys, func(missing uint64, s cluster.KeyspaceStats) error {
				if s.Lost < missing {
					return fmt.Errorf("%d keys are missing, %d counted as lost", missing, s.Lost)
				}
				return nil
			})
			return
		}
		t.Error("no lease was abandoned: the test has proved nothing")
	})
}

// `kill` with the process ids of all nodes stops them at the same time. The leader still returns its keys.
func TestP7_StoppingAllNodesLosesNoKey(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		for range 10 {
			harness.MustTake(t, c.Node(c.WaitLeader()), 10)
			var stopping sync.WaitGroup
			ids := c.Up()
			for _, id := range ids {
				stopping.Go(func() { c.Stop(id) })
			}
			stopping.Wait()
			for _, id := range ids {
				c.Restart(id)
			}
		}
		leader := c.Node(c.WaitLeader())
		harness.MustTake(t, leader, 1000)
		s, err := leader.Keyspace(harness.Patient(t), cluster.Linearizable, "")
		if err != nil || s.Lost > 500 { // a node elected during the shutdown may lose some
			t.Errorf("%d keys are lost, %v; want at most 500 and no error", s.Lost, err)
		}
	})
}

// A node that is elected while it stops leases no keys ahead of time, because it may not get to return them.
func TestP7_AStoppingLeaderLeasesOnlyOnDemand(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		leader := c.WaitLeader()
		stopping := c.Node(c.Followers(leader)[0])
		c.WaitHealthy(t)
		c.Net.Delay(stopping.ID(), leader, 10*time.Millisecond) // it begins to stop after it has said that it is healthy
		time.AfterFunc(5*time.Millisecond, func() { stopping.HandOver(t.Context()) })
		if err := c.Node(leader).Transfer(harness.Patient(t), stopping.ID()); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		if s, err := stopping.Keyspace(harness.Patient(t), cluster.Linearizable, ""); err != nil || s.Used != 0 {
			t.Errorf("%d keys are used, %v; want 0 and no error", s.Used, err)
		}
		harness.MustTake(t, stopping, 1)
	})
}

// A follower that stops does not leave as soon as the leader is gone. The next leader may be stopping too, and
// needs a majority to return its keys.
func TestP7_AStoppingFollowerWaitsForTheNextLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		c.WaitRegistered(t)
		c.TransferTo(t, "n1")
		c.WaitEqual(t)
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			c.Stop("n3")
		}()
		synctest.Wait()
		c.Net.CutBoth("n2", "n3") // so that n3 hears of no other leader
		c.Stop("n1")
		select {
		case <-stopped:
			t.Error("n3 has left with the leader")
		case <-time.After(20 * time.Millisecond):
		}
		<-stopped
	})
}

// A follower that stops waits only once for a leader that does not answer.
func TestP7_AStoppingFollowerAsksASilentLeaderOnce(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Heartbeat, cfg.Election = 3*time.Second, 3*time.Second // so that the follower does not forget the leader
		})
		leader := c.WaitLeader()
		follower := c.Followers(leader)[0]
		// The stop also waits for a periodic call that has begun meanwhile, which would look like a second question if
		// it began at the end of the first.
		time.Sleep(700 * time.Millisecond)
		synctest.Wait()
		c.Net.CutBoth(leader, follower)
		began := time.Now()
		c.Stop(follower)
		if took := time.Since(began); took > 1900*time.Millisecond {
			t.Errorf("the stop took %s, want at most %v", took, 1900*time.Millisecond)
		}
	})
}
