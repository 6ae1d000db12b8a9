package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func linked(ctx context.Context, n *cluster.Node) error { return linkedIn(ctx, n, "") }

func linkedIn(ctx context.Context, n *cluster.Node, space string) error {
	return n.CreateLinks(ctx, []cluster.CreateRequest{{Create: &pb.CreateLink{Keyspace: space, Link: &pb.Link{Url: "http://example.com/"}}}})[0].Err
}

// lost is how many keys of all key spaces are counted as lost, once the leader has
// leased some in its term.
func lost(t *testing.T, c *harness.Cluster, spaces ...string) (keys uint64) {
	t.Helper()
	n := c.Node(c.WaitLeader())
	for _, space := range append(spaces, "") {
		if _, err := n.TakeKeys(t.Context(), cluster.TakeRequest{Keyspace: space, Count: 1}); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(time.Second)
	all, err := n.Keyspaces(t.Context(), cluster.Linearizable)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		keys += s.Lost
	}
	return keys
}

// A transfer whose deadline comes at any moment, with slow disks and a slow network:
// no key is lost, and one that is refused has not moved leadership.
func TestATransferThatRunsOutOfTime(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var slow atomic.Bool
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			cfg.SlowApplies(func() {
				if slow.Load() {
					<-time.After(50 * time.Millisecond)
				}
			})
		})
		for _, a := range c.Up() {
			for _, b := range c.Up() {
				if a != b {
					c.Net.Delay(a, b, 10*time.Millisecond)
				}
			}
		}
		saw := map[string]int{}
		var err error
		for deadline := 10 * time.Millisecond; deadline <= 400*time.Millisecond; deadline += 20 * time.Millisecond {
			leader := c.WaitLeader()
			n := c.Node(leader)
			if failed := linked(t.Context(), n); failed != nil {
				t.Fatal(failed)
			}
			if err != nil {
				<-time.After(20 * time.Second) // a transfer that failed is long ago
			}
			status, failed := n.Status(t.Context())
			if failed != nil {
				t.Fatal(failed)
			}
			slow.Store(true)
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			err = n.Transfer(ctx, "")
			cancel()
			slow.Store(false)
			<-time.After(3 * time.Second)
			now := c.WaitLeader()
			after, failed := c.Node(now).Status(t.Context())
			if failed != nil {
				t.Fatal(failed)
			}
			switch {
			case err == nil:
				saw["moved"]++
				if now == leader {
					t.Errorf("within %s: done, and %s still leads", deadline, now)
				}
			case errors.Is(err, cluster.ErrRefused):
				saw["refused"]++
				if after.Term != status.Term {
					t.Errorf("within %s: %v, and %s leads in term %d after %d", deadline, err, now, after.Term, status.Term)
				}
			case errors.Is(err, fsm.ErrOutcomeUnknown):
				saw["unknown"]++
			default:
				t.Errorf("within %s: %v", deadline, err)
			}
		}
		if len(saw) != 3 {
			t.Errorf("not each outcome was seen: got %v, want exactly 3", saw)
		}
		if keys := lost(t, c); keys > 0 {
			t.Errorf("%d keys are lost, want 0", keys)
		}
	})
}

// The buffers of many key spaces go back together: a transfer takes no longer, and
// loses nothing.
func TestAHandOverOfManyKeySpaces(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		const count = 100
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		n := c.Node(leader)
		spaces := make([]string, count)
		var used sync.WaitGroup
		for i := range spaces {
			spaces[i] = fmt.Sprintf("s%d", i)
			used.Go(func() {
				space := keyspace.Space{Alphabet: keyspace.Base62, Length: 8, Prefix: fmt.Sprintf("p%03d-", i)}
				_, err := n.CreateKeyspace(t.Context(), &pb.CreateKeyspace{Keyspace: harness.WithForm(space, &pb.Keyspace{Name: spaces[i]})}, nil)
				if err == nil {
					_, err = n.TakeKeys(t.Context(), cluster.TakeRequest{Keyspace: spaces[i], Count: 1})
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		used.Wait()
		for _, a := range c.Up() {
			for _, b := range c.Up() {
				if a != b {
					c.Net.Delay(a, b, 5*time.Millisecond)
				}
			}
		}
		begin := time.Now()
		n.HandOver(t.Context())
		if err := linked(t.Context(), n); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begin); took > 500*time.Millisecond || c.WaitLeader() == leader {
			t.Errorf("after %s %s leads, %s did; want at most %v, and a leader other than %q",
				took, c.WaitLeader(), leader, 500*time.Millisecond, leader)
		}
		if keys := lost(t, c, spaces...); keys > 0 {
			t.Errorf("%d keys are lost, want 0", keys)
		}
	})
}
