package keys

import (
	"errors"
	"slices"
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

func TestP2_OnlyTheReceiptReturnsAKey(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		n := c.Node("n2")
		mine, others := harness.MustTake(t, n, 3), harness.MustTake(t, n, 3)
		bound := harness.List(mine)[2]
		harness.MustCreate(t, n, &pb.CreateLink{TakenKey: bound, Link: &pb.Link{Url: "http://example.com/"}})
		forged := slices.Clone(mine.Receipt)
		forged[len(forged)/2] ^= 1
		for _, attempt := range []struct {
			name    string
			receipt []byte
			keys    []string
			want    error
		}{
			{"a forged receipt", forged, harness.List(mine)[:1], fsm.ErrInvalidReceipt},
			{"no receipt", nil, harness.List(mine)[:1], fsm.ErrInvalidReceipt},
			{"another caller's receipt", others.Receipt, harness.List(mine)[:1], fsm.ErrNotReturnable},
			{"a key with a link", mine.Receipt, []string{bound}, fsm.ErrNotReturnable},
			{"a key twice", mine.Receipt, []string{harness.List(mine)[0], harness.List(mine)[0]}, fsm.ErrNotReturnable},
			{"one bad key among good ones", mine.Receipt, harness.List(mine), fsm.ErrNotReturnable},
			{"no key at all", mine.Receipt, []string{"!!!!!!"}, fsm.ErrNotReturnable},
		} {
			if o := n.ReturnKeys(harness.Patient(t), "", attempt.receipt, attempt.keys, nil); !errors.Is(o.Err, attempt.want) {
				t.Errorf("%s: %v, want %v", attempt.name, o.Err, attempt.want)
			}
		}
		for _, key := range append(harness.List(mine), harness.List(others)...) {
			if row := leaseOf(t, n, key); row.Purpose != pb.Purpose_LEASE {
				t.Errorf("the failed attempts changed %s: got %v, want Purpose = %v",
					key, row, pb.Purpose_LEASE)
			}
		}
		if o := n.ReturnKeys(harness.Patient(t), "", mine.Receipt, harness.List(mine)[:2], nil); o.Err != nil || o.Count != 2 {
			t.Errorf("the owner's return: got %+v, want Count = 2 and no error", o)
		}
	})
}

func TestP2_AKeyIsReturnedOnceThroughWhicheverNode(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		for range 5 {
			keys := harness.MustTake(t, c.Node("n1"), 4)
			var won atomic.Int32
			var all sync.WaitGroup
			for _, id := range c.Up() {
				all.Go(func() {
					o := c.Node(id).ReturnKeys(harness.Patient(t), "", keys.Receipt, harness.List(keys), nil)
					if o.Err == nil {
						won.Add(1)
					} else if !errors.Is(o.Err, fsm.ErrNotReturnable) {
						t.Errorf("%s: got %v, want ErrNotReturnable", id, o.Err)
					}
				})
			}
			c.Transfer(t)
			all.Wait()
			if won.Load() != 1 {
				t.Errorf("%d callers returned the same keys, want 1", won.Load())
			}
		}
		if s := harness.Stats(t, c.Node("n1")); s.Returned != 20 {
			t.Errorf("%d keys in quarantine, want 20", s.Returned)
		}
	})
}

// A returned key can be issued again after its quarantine. From then on, the first receipt is void.
func TestP2_AReceiptIsVoidOnceTheKeyIsLeasedAnew(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var ahead atomic.Int64 // offset from real time
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			cfg.BufferMin, cfg.BufferMax = 50, 50
		})
		n := c.Node("n1")
		first := harness.MustTake(t, n, 1)
		key := harness.List(first)[0]
		if o := n.ReturnKeys(harness.Patient(t), "", first.Receipt, []string{key}, nil); o.Err != nil {
			t.Fatal(o.Err)
		}
		if again := harness.List(harness.MustTake(t, n, 200)); slices.Contains(again, key) {
			t.Fatal("issued while in quarantine")
		}
		ahead.Store(int64(fsm.Quarantine + time.Minute))
		var second cluster.Keys
		check.AwaitTrue(t, "the key is issued again", func() bool {
			second = harness.MustTake(t, n, 100)
			return slices.Contains(harness.List(second), key)
		})
		if o := n.ReturnKeys(harness.Patient(t), "", first.Receipt, []string{key}, nil); !errors.Is(o.Err, fsm.ErrNotReturnable) {
			t.Errorf("the first owner's receipt: got %v, want ErrNotReturnable", o.Err)
		}
		if o := n.ReturnKeys(harness.Patient(t), "", second.Receipt, []string{key}, nil); o.Err != nil {
			t.Errorf("the second owner's receipt: %v", o.Err)
		}
	})
}
