package requests

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// clocks holds the offset of each node's clock.
type clocks struct{ byID sync.Map }

func (c *clocks) of(id string) *atomic.Int64 {
	ahead, _ := c.byID.LoadOrStore(id, &atomic.Int64{})
	return ahead.(*atomic.Int64)
}

func (c *clocks) set(id string, ahead time.Duration) { c.of(id).Store(int64(ahead)) }

func (c *clocks) tune(cfg *cluster.Config) {
	ahead := c.of(cfg.NodeID)
	cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
}

// replicated returns the offset of the replicated clock.
func replicated(t *testing.T, n *cluster.Node) time.Duration {
	t.Helper()
	state, err := n.Machine().State()
	if err != nil {
		t.Fatal(err)
	}
	return time.Until(time.UnixMilli(state.Clock))
}

// The leader's clock jumps while clients send requests. Another node takes over before the wrong time is
// written anywhere. No request fails and no key is lost.
func TestTheLeadersClockJumps(t *testing.T) {
	for _, jump := range []time.Duration{365 * 24 * time.Hour, 10 * time.Minute, -24 * time.Hour} {
		t.Run(fmt.Sprint(jump), func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				clocks := &clocks{}
				c := harness.Start(t, 3, func(cfg *cluster.Config) {
					clocks.tune(cfg)
					cfg.Heartbeat, cfg.Election = time.Second, time.Second // only the clock can cost a leader its leadership
				})
				l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
				for _, id := range c.Up() {
					harness.Takers(t, l, keys, id)
				}
				l.Progress(100)
				leader := c.WaitLeader()
				clocks.set(leader, jump)
				next := c.WaitLeaderOther(leader)
				l.Progress(100)
				l.End()
				c.WaitEqual(t)
				if ahead := replicated(t, c.Node(leader)); ahead > time.Minute {
					t.Errorf("the replicated clock is %s ahead, want at most %v",
						ahead, time.Minute)
				}
				if s := harness.Stats(t, c.Node(next)); s.Lost != 0 {
					t.Errorf("%d keys lost, want 0", s.Lost)
				}
				clocks.set(leader, 0)
				c.WaitReady(t)
			})
		})
	}
}

// One node of a new cluster starts with a wrong clock. No timestamp comes from it, no matter which node leads
// first, and restarts do not change that.
func TestAClockIsWrongFromTheStart(t *testing.T) {
	for _, id := range []string{"n1", "n2", "n3"} {
		check.Bubble(t, func(t *testing.T) {
			clocks := &clocks{}
			clocks.set(id, 365*24*time.Hour)
			c := harness.Start(t, 3, clocks.tune)
			for range 4 {
				harness.MustCreate(t, c.Node(id), harness.LinkTo("http://example.com/"))
				leader := c.WaitLeader()
				if leader == id {
					t.Errorf("%s leads", id)
				}
				if ahead := replicated(t, c.Node(id)); ahead > time.Minute {
					t.Errorf("the clock of %s is wrong, and the replicated clock is %s ahead; want at most %v",
						id, ahead, time.Minute)
				}
				c.Stop(leader)
				c.Restart(leader)
			}
		})
	}
}

// With two nodes, nobody can tell whose clock is wrong. The cluster continues with its clock ahead
// until an admin sets it back.
func TestSetTheClock(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		clocks := &clocks{}
		c := harness.Start(t, 2, clocks.tune)
		for _, id := range c.Up() {
			clocks.set(id, 365*24*time.Hour)
		}
		n := c.Node(c.WaitLeader())
		key := harness.MustCreate(t, n, &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/"}, Ttl: time.Hour.Milliseconds()})
		for _, id := range c.Up() {
			clocks.set(id, 0)
		}
		c.WaitEqual(t)
		status := func() cluster.Clock {
			s, err := c.Node("n1").Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return s.Clock
		}
		check.AwaitTrue(t, "the status shows the wrong clock", func() bool {
			return status().Ahead() > 364*24*time.Hour
		})
		for _, check := range c.Node("n1").Ready() {
			if check.Name == "clock" && (!check.OK || check.Remark == "") {
				t.Errorf("got %+v, want OK with a remark", check)
			}
		}
		if _, err := c.Node("n1").SetClock(t.Context(), time.Now().Add(time.Hour), ""); !errors.Is(err, fsm.ErrClocksDiffer) {
			t.Errorf("set by a caller with a wrong clock: got %v, want ErrClocksDiffer", err)
		}
		set, err := c.Node("n2").SetClock(t.Context(), time.Now(), "")
		if err != nil || set.Next != "" || set.Changed == 0 || status().Ahead() != 0 {
			t.Errorf(`%+v, %v; then %+v; want set.Next = "", set.Changed != 0, status().Ahead() = 0 and no error`,
				set, err, status())
		}
		_, link, err := c.Node("n1").Link(t.Context(), cluster.Linearizable, key)
		if err != nil || time.Until(time.UnixMilli(link.ExpiresAt)) > time.Hour {
			t.Errorf("a link with a TTL of an hour: %v, %v", link, err)
		}
		c.WaitEqual(t)
	})
}
