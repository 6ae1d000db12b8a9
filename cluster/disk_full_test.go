package cluster_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// fillableDisk reports too little free space for any command once completelyFull is set.
type fillableDisk struct {
	vfs.FS
	completelyFull atomic.Bool
}

func (d *fillableDisk) Files() vfs.FS { return d }

func (d *fillableDisk) OpenLog(dir string) (cluster.Log, error) {
	return cluster.OpenLog(d.FS, dir, 0)
}

func (d *fillableDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if d.completelyFull.Load() {
		return vfs.DiskUsage{AvailBytes: 2 << 20, TotalBytes: 64 << 20}, nil
	}
	return vfs.DiskUsage{AvailBytes: 32 << 20, TotalBytes: 64 << 20}, nil
}

// fill returns once the node has noticed.
func (d *fillableDisk) fill() {
	d.completelyFull.Store(true)
	time.Sleep(time.Second)
}

// The disk fills up while a lease is on its way to a caller who has given up. The log refuses to take the keys
// back. Later callers still hear that the disk is full.
func TestALeaseThatCannotBeReturnedHoldsNobodyUp(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disk := &fillableDisk{FS: vfs.Default}
		var slow atomic.Bool
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			cfg.Disk = disk
			cfg.BufferMin = 100
			cfg.BufferMax = 2000
			cfg.SlowApplies(func() {
				for slow.Load() {
					time.Sleep(100 * time.Millisecond)
				}
			})
		})
		n := c.Node(c.WaitLeader())
		take := func(count int) error {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			_, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: count})
			return err
		}
		if err := take(1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second) // the buffer is full, and all is reported
		slow.Store(true)
		if err := take(1500); !errors.Is(err, cluster.ErrBusy) {
			t.Errorf("while the leader is slow: got %v, want ErrBusy", err)
		}
		disk.fill()
		slow.Store(false)
		for _, count := range []int{1500, 900} { // with a lease of its own, and from the buffer
			if err := take(count); !errors.Is(err, cluster.ErrDiskFull) {
				t.Errorf("%d keys: got %v, want ErrDiskFull", count, err)
			}
		}
	})
}

func TestARepeatIsAnsweredOnACompletelyFullDisk(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := map[string]*fillableDisk{"n1": {FS: vfs.Default}, "n2": {FS: vfs.Default}, "n3": {FS: vfs.Default}}
		c := harness.Start(t, 3, func(cfg *cluster.Config) { cfg.Disk = disks[cfg.NodeID] })
		leader := c.Node(c.WaitLeader())
		id := c.Followers(leader.ID())[0]
		create := func(ctx context.Context, n *cluster.Node, key, fingerprint string) cluster.Outcome {
			return n.CreateLinks(ctx, []cluster.CreateRequest{{
				Create:      &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/"}},
				Idempotency: &pb.IdempotencyKey{Key: key, Fingerprint: []byte(fingerprint)},
			}})[0]
		}
		ctx, n := t.Context(), c.Node(id)
		first := create(ctx, leader, "first", "a")
		if first.Err != nil {
			t.Fatal(first.Err)
		}
		disks[id].fill()
		if o := create(ctx, leader, "unseen", "a"); o.Err != nil { // the node lags from now on
			t.Fatal(o.Err)
		}
		if o := create(ctx, n, "first", "a"); o.Err != nil || !o.Replayed || o.Key != first.Key {
			t.Errorf("a repeat: %+v, want %+v", o, first)
		}
		if o := create(ctx, n, "first", "b"); !errors.Is(o.Err, fsm.ErrIdempotencyMismatch) {
			t.Errorf("another request with the same key: got %+v, want ErrIdempotencyMismatch", o)
		}
		if o := create(ctx, n, "second", "a"); !errors.Is(o.Err, cluster.ErrDiskFull) {
			t.Errorf("a new request: got %+v, want ErrDiskFull", o)
		}
		if o := create(cluster.WithToken(ctx, fsm.NewToken()), n, "first", "a"); o.Err == nil {
			t.Errorf("a repeat with a token that is not valid: got %+v, want an error", o)
		}
	})
}
