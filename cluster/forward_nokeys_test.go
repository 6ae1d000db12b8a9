package cluster_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// No keys come before the deadline. Each caller hears that nothing happened, and not
// before its own deadline: for keys and for links, through each node, alone and beside
// callers with other deadlines.
func TestNoKeysInTimeIsBusy(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		n := c.Node(c.WaitLeader())
		createSpace(t, n, "new")
		release, err := n.HoldLeases("new")
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		var asked sync.WaitGroup
		for _, id := range c.Up() {
			for _, patience := range []time.Duration{5 * time.Second, 300 * time.Millisecond, 2 * time.Second, time.Second} {
				for what, ask := range map[string]func(context.Context) error{
					"a link": func(ctx context.Context) error { return linkedIn(ctx, c.Node(id), "new") },
					"a key": func(ctx context.Context) error {
						_, err := c.Node(id).TakeKeys(ctx, cluster.TakeRequest{Keyspace: "new", Count: 1})
						return err
					},
					"many keys": func(ctx context.Context) error {
						_, err := c.Node(id).TakeKeys(ctx, cluster.TakeRequest{Keyspace: "new", Count: 50_000})
						return err
					},
				} {
					asked.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						defer cancel()
						begin := time.Now()
						if err := ask(ctx); !errors.Is(err, cluster.ErrBusy) || time.Since(begin) < patience*8/10 {
							t.Errorf("%s through %s within %s: %v after %s; want ErrBusy after at least %v",
								what, id, patience, err, time.Since(begin), patience*8/10)
						}
					})
				}
				<-time.After(10 * time.Millisecond)
			}
		}
		asked.Wait()
	})
}

// A caller with time left gets keys once they come, though others in the same RPC have
// run out of time.
func TestKeysForThePatient(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		n, through := c.Node(leader), c.Node(c.Followers(leader)[0])
		createSpace(t, n, "new")
		release, err := n.HoldLeases("new")
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(3*time.Second, release)
		var asked sync.WaitGroup
		for i := range 30 {
			patience := []time.Duration{time.Second, 2 * time.Second, 5 * time.Second}[i%3]
			asked.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				linked := linkedIn(ctx, through, "new")
				if patience > 3*time.Second && linked != nil ||
					patience < 3*time.Second && !errors.Is(linked, cluster.ErrBusy) {
					t.Errorf("a link within %s: %v", patience, linked)
				}
			})
			asked.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				_, taken := through.TakeKeys(ctx, cluster.TakeRequest{Keyspace: "new", Count: 1})
				if patience > 3*time.Second && taken != nil ||
					patience < 3*time.Second && !errors.Is(taken, cluster.ErrBusy) {
					t.Errorf("a key within %s: %v", patience, taken)
				}
			})
		}
		asked.Wait()
	})
}
