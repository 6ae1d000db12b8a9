package cluster_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The first keys of a key space take many log entries when there are many links. A
// transfer waits for one of them, and loses no key.
func TestATransferDuringALongLease(t *testing.T) {
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	check.Bubble(t, func(t *testing.T) {
		var slow atomic.Bool
		c := harness.Start(t, 2, func(cfg *cluster.Config) {
			cfg.SlowApplies(func() {
				if slow.Load() {
					<-time.After(2 * time.Second)
				}
			})
		})
		leader := c.WaitLeader()
		n, through := c.Node(leader), c.Node(c.Followers(leader)[0])
		links := make([]cluster.CreateRequest, 45_000)
		for i := range links {
			links[i].Create = &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/"}}
		}
		for _, o := range n.CreateLinks(t.Context(), links) {
			if o.Err != nil {
				t.Fatal(o.Err)
			}
		}
		createSpace(t, n, "new")
		c.WaitReady(t)
		slow.Store(true)
		first := make(chan error, 1)
		go func() { first <- linkedIn(t.Context(), through, "new") }()
		<-time.After(100 * time.Millisecond)
		begin := time.Now()
		if err := n.Transfer(t.Context(), ""); err != nil {
			t.Errorf("after %s: %v", time.Since(begin), err)
		}
		slow.Store(false)
		if err := <-first; err != nil {
			t.Errorf("the first link of the key space: %v", err)
		}
		if keys := lost(t, c); keys > 0 {
			t.Errorf("%d keys are lost, want 0", keys)
		}
	})
}

// The leader stops while a lease of one key space does not end: the keys of the others
// are returned.
func TestALeaderStopsDuringALease(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		n, through := c.Node(leader), c.Node(c.Followers(leader)[0])
		if err := linked(t.Context(), n); err != nil {
			t.Fatal(err)
		}
		createSpace(t, n, "new")
		release, err := n.HoldLeases("new")
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		first := make(chan error, 1)
		go func() { first <- linkedIn(t.Context(), through, "new") }()
		<-time.After(100 * time.Millisecond)
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			c.Stop(leader)
		}()
		<-time.After(10 * time.Millisecond)
		begin := time.Now()
		if err := linked(t.Context(), through); err != nil || time.Since(begin) > 3*time.Second {
			t.Errorf("a link of another key space: %v after %s; want at most %v and no error",
				err, time.Since(begin), 3*time.Second)
		}
		if err := <-first; err != nil {
			t.Errorf("the first link of the key space: %v", err)
		}
		<-stopped
		if keys := lost(t, c); keys > 0 {
			t.Errorf("%d keys are lost, want 0", keys)
		}
	})
}

func createSpace(t *testing.T, n *cluster.Node, name string) {
	t.Helper()
	space := keyspace.Space{Alphabet: keyspace.Base62, Length: 8}
	if _, err := n.CreateKeyspace(t.Context(), &pb.CreateKeyspace{Keyspace: harness.WithForm(space, &pb.Keyspace{Name: name})}, nil); err != nil {
		t.Fatal(err)
	}
}
