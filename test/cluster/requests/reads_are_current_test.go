package requests

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// register is a link whose URL contains a number. A single writer only ever increases it. A linearizable read
// must not return less than the last value acknowledged before the read began.
type register struct {
	t     *testing.T
	key   string
	acked atomic.Int64
	reads atomic.Int64
}

func newRegister(t *testing.T, n *cluster.Node) *register {
	return &register{t: t, key: harness.MustCreate(t, n, harness.LinkTo(numbered(0)))}
}

func numbered(v int64) string { return fmt.Sprintf("http://example.com/%d", v) }

// write increases the number. After a failure, the next call repeats the write with the same idempotency key.
// An abandoned write could arrive after later ones, and decrease the number.
func (r *register) write(ctx context.Context, n *cluster.Node) bool {
	next := r.acked.Load() + 1
	url := numbered(next)
	o := harness.Update(ctx, n, &pb.UpdateLink{Key: r.key, Url: &url}, harness.Idem(url))
	if o.Err != nil {
		if !harness.MayFail(o.Err) {
			r.t.Errorf("write through %s: %v", n.ID(), o.Err)
		}
		return false
	}
	r.acked.Store(next)
	return true
}

func (r *register) read(ctx context.Context, n *cluster.Node) bool {
	least := r.acked.Load()
	_, link, err := n.Link(ctx, cluster.Linearizable, r.key)
	if err != nil {
		if !harness.MayFail(err) {
			r.t.Errorf("read through %s: %v", n.ID(), err)
		}
		return false
	}
	got, err := strconv.ParseInt(link.Url[strings.LastIndexByte(link.Url, '/')+1:], 10, 64)
	if err != nil {
		r.t.Error(err)
	}
	if got < least {
		r.t.Errorf("read %d through %s; %d was acknowledged before the read began", got, n.ID(), least)
	}
	r.reads.Add(1)
	return true
}

func TestP6_LinearizableReadsAreNeverStale(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		r := newRegister(t, c.Node("n1"))
		l := harness.NewLoad(t, c)
		for _, id := range c.Up() {
			for range 2 {
				l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
					short, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
					defer cancel()
					return r.read(short, n)
				})
			}
		}
		l.Go(func(running context.Context) { // one writer, which uses any running node
			for i := 0; running.Err() == nil; i++ {
				harness.Think()
				up := c.Up()
				if n := c.Node(up[i%len(up)]); n != nil {
					ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
					r.write(ctx, n)
					cancel()
				}
			}
		})
		written := func(more int64) {
			from := r.acked.Load()
			check.AwaitTrue(t, "more writes", func() bool { return r.acked.Load() >= from+more })
		}
		written(5)
		for _, f := range harness.Faults {
			f.Run(t, c, func() {
				written(5)
				l.Progress(50)
			})
			written(5)
		}
		l.End()
		t.Logf("%d writes, %d reads", r.acked.Load(), r.reads.Load())
		c.WaitEqual(t)
	})
}

// An isolated leader believes that it still leads until its lease ends. It must not answer linearizable reads
// from its own state. The long lease leaves time to send it one.
func TestP6_APartitionedLeaderAnswersNoLinearizableRead(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const lease = 4 * time.Second
		c := harness.New(t, 3, nil)
		for _, id := range []string{"n1", "n2", "n3"} {
			cfg := c.Config(id)
			if id == "n1" {
				cfg.Heartbeat, cfg.Election = lease*5/4, lease*5/4 // the others elect a new leader much earlier
			}
			c.RunWith(cfg)
		}
		c.WaitLeader()
		old := c.TransferTo(t, "n1")
		r := newRegister(t, old)
		c.Isolate(old.ID())
		fresh := c.Node(c.WaitLeaderOther(old.ID()))
		if !r.write(harness.Patient(t), fresh) {
			t.Fatal("the new leader accepted no write")
		}
		if _, leading := old.Age(); !leading {
			t.Fatal("this test has shown nothing: the old leader's lease has already ended")
		}
		_, link, err := old.Link(harness.Within(t, 2*lease), cluster.Linearizable, r.key)
		if !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("the old leader returned %v, %v; want ErrNoLeader", link, err)
		}
		// A local read may return its old state.
		if _, link, err := old.Link(harness.Within(t, lease), cluster.Local, r.key); err != nil || link.Url != numbered(0) {
			t.Errorf("local read: got %v, %v; want a link to %s", link, err, numbered(0))
		}
		c.Heal()
		check.AwaitTrue(t, "the old leader catches up", func() bool { return r.read(harness.Patient(t), old) })
	})
}

func TestP6_AClientSeesItsOwnWritesOnItsNode(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		for _, other := range c.Followers(leader) { // keeps the followers behind
			c.Net.Delay(leader, other, 10*time.Millisecond)
		}
		local := func(n *cluster.Node, key, want string) {
			t.Helper()
			link, err := n.Machine().Link(key) // without the retry of Node.Link
			if err != nil || link.Url != want {
				t.Errorf("on %s: %v, %v; want %s", n.ID(), link, err, want)
			}
		}
		for _, id := range c.Up() {
			n := c.Node(id)
			for i := range 10 {
				key := harness.MustCreate(t, n, harness.LinkTo(numbered(int64(i))))
				local(n, key, numbered(int64(i)))
				url := "http://example.org/"
				if o := harness.Update(harness.Patient(t), n, &pb.UpdateLink{Key: key, Url: &url}, nil); o.Err != nil {
					t.Fatal(o.Err)
				}
				local(n, key, url)
				if o := harness.Delete(harness.Patient(t), n, key); o.Err != nil {
					t.Fatal(o.Err)
				}
				if _, err := n.Machine().Link(key); !errors.Is(err, fsm.ErrLinkDeleted) {
					t.Errorf("on %s, deleted: got %v; want ErrLinkDeleted", id, err)
				}
			}
		}
	})
}

// A lagging node does not have the link yet, but still finds it.
func TestP6_ALocalReadFindsWhatWasAcknowledgedElsewhere(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		behind := c.Node(c.Followers(leader)[0])
		c.Net.Delay(leader, behind.ID(), 50*time.Millisecond)
		missed := 0
		for i := range 10 {
			key := harness.MustCreate(t, c.Node(leader), harness.LinkTo(numbered(int64(i))))
			if _, err := behind.Machine().Link(key); errors.Is(err, fsm.ErrLinkNotFound) {
				missed++
			}
			_, link, err := behind.Link(harness.Patient(t), cluster.Local, key)
			if err != nil || link.Url != numbered(int64(i)) {
				t.Errorf("got %v, %v; want a link to %s", link, err, numbered(int64(i)))
			}
		}
		if missed == 0 {
			t.Error("the follower was never behind: the test has proved nothing")
		}
		if _, _, err := behind.Link(harness.Patient(t), cluster.Local, "nothere"); !errors.Is(err, fsm.ErrLinkNotFound) {
			t.Errorf("a link that does not exist: got %v, want ErrLinkNotFound", err)
		}
		c.Isolate(behind.ID())
		if _, _, err := behind.Link(harness.Within(t, time.Second), cluster.Local, "nothere"); errors.Is(err, fsm.ErrLinkNotFound) || err == nil {
			t.Errorf("an isolated node cannot know, but returned: got %v; want not ErrLinkNotFound and an error",
				err)
		}
	})
}

// A lagging node has only the tombstone that an expiry has left.
func TestP6_ALocalReadFindsARestoredLink(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		clocks := &clocks{}
		c := harness.Start(t, 3, clocks.tune)
		leader := c.WaitLeader()
		behind := c.Node(c.Followers(leader)[0])
		check.AwaitTrue(t, "the cluster is upgraded", func() bool { return behind.Machine().Version() == fsm.Version })
		check.NoError(t, c.Node(leader).SetRetention(harness.Patient(t), &pb.SetRetention{ExpiredKept: int64(fsm.DefaultRetention)}, nil).Err)

		for _, alias := range []string{"back", "gone"} {
			almostDue := time.Now().Add(time.Second - fsm.ExpiredKept).UnixMilli()
			harness.MustCreate(t, c.Node(leader), &pb.CreateLink{
				Alias:   alias,
				Link:    &pb.Link{Url: numbered(0), ExpiresAt: almostDue},
				History: &pb.LinkHistory{CreatedAt: 1},
			})
		}
		hasTombstone := func(key string) bool {
			_, err := behind.Machine().Link(key)
			return errors.Is(err, fsm.ErrLinkExpired)
		}
		for hours := time.Duration(1); !hasTombstone("gone"); hours++ {
			for _, id := range c.Up() {
				clocks.set(id, hours*time.Hour)
			}
			time.Sleep(5 * time.Second)
			harness.MustCreate(t, behind, harness.LinkTo(numbered(0))) // each entry sweeps
		}

		check.Equal(t, c.WaitLeader(), leader)
		c.Net.Delay(leader, behind.ID(), 50*time.Millisecond)
		restore := &pb.CreateLink{Alias: "back", Link: &pb.Link{Url: numbered(1)}, History: &pb.LinkHistory{Restore: true}}
		harness.MustCreate(t, c.Node(leader), restore)
		check.True(t, hasTombstone("back"), "the follower is behind")

		_, link, err := behind.Link(harness.Patient(t), cluster.Local, "back")
		check.NoError(t, err)
		check.Equal(t, link.Url, numbered(1))

		c.Isolate(behind.ID())
		_, _, err = behind.Link(harness.Within(t, time.Second), cluster.Local, "gone")
		check.ErrorIs(t, err, fsm.ErrLinkExpired)
	})
}
