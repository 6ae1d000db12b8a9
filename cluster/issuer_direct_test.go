package cluster_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A leader that is slow for a while loses no key, although no caller waits long enough for its leases (P7).
func TestSlowLeasesLoseNoKeys(t *testing.T) {
	for name, c := range map[string]struct {
		count    int // of a request
		slowness time.Duration
	}{
		"leases for single callers": {1500, 2 * time.Second},
		"leases for the buffer":     {900, 12 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var slow atomic.Bool
				nodes := harness.Start(t, 3, func(cfg *cluster.Config) {
					cfg.BufferMin, cfg.BufferMax = 100, 2000
					cfg.SlowApplies(func() {
						for slow.Load() {
							<-time.After(100 * time.Millisecond)
						}
					})
				})
				leader := nodes.WaitLeader()
				n := nodes.Node(leader)
				take := func(count int, patience time.Duration) error {
					ctx, cancel := context.WithTimeout(t.Context(), patience)
					defer cancel()
					_, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: count})
					return err
				}
				if err := take(1, time.Minute); err != nil {
					t.Fatal(err)
				}
				<-time.After(100 * time.Millisecond) // for the lease that may follow
				slow.Store(true)
				for range 4 {
					if err := take(c.count, c.slowness/4); !errors.Is(err, cluster.ErrBusy) {
						t.Errorf("while the leader is slow: got %v, want ErrBusy", err)
					}
				}
				slow.Store(false)
				nodes.WaitHealthy(t)
				if err := n.Transfer(t.Context(), ""); err != nil {
					t.Fatal(err)
				}
				n = nodes.Node(nodes.WaitLeaderOther(leader))
				check.AwaitTrue(t, "the next leader has leased keys", func() bool {
					row, err := n.Machine().Keyspace("")
					return err == nil && row.Buffered > 0 && row.BufferTerm == n.Term()
				})
				if row, err := n.Machine().Keyspace(""); err != nil || row.Lost != 0 || row.Used != row.Buffered+1 {
					t.Errorf("one key was issued; %d are used, %d buffered and %d lost; %v", row.GetUsed(), row.GetBuffered(), row.GetLost(), err)
				}
			})
		})
	}
}
