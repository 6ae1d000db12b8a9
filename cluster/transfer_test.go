package cluster

import (
	"context"
	"errors"
	"reflect"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// A flag "transfer in progress" that outlives its transfer (raft#696) makes the
// node give up, in the term of the transfer and in a later one. The flag is set
// behind raft's back: for good, it leaves a goroutine of raft for good, too.
func TestAStuckTransferEndsTheNode(t *testing.T) {
	for name, again := range map[string]func(*Node, context.Context){
		"same term":  func(n *Node, ctx context.Context) { _ = n.leadership.AwaitCommit(ctx) },
		"later term": func(n *Node, _ context.Context) { n.leadership.Restart(n.raft.CurrentTerm()) },
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var fatal atomic.Pointer[error]
				n, err := Open(Config{
					NodeID:         "n1",
					DataDir:        t.TempDir(),
					ClusterAddr:    "n1:1",
					InitialCluster: map[string]string{"n1": "n1:1"},
					AutoInit:       true,
					Network:        memnet.New().Node("n1"),
					Fatal:          func(err error) { fatal.Store(&err) },
				})
				if err != nil {
					t.Fatal(err)
				}
				defer n.Close()
				if _, err := n.TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil {
					t.Fatal(err)
				}
				setTransferInProgress(n.raft, true)
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan struct{})
				go func() {
					defer close(done)
					again(n, ctx)
				}()
				<-time.After(leadership.StuckAfter / 2)
				if fatal.Load() != nil {
					t.Errorf("a transfer may still be under way, and the node says %v", *fatal.Load())
				}
				<-time.After(leadership.StuckAfter)
				if err := fatal.Load(); err == nil || !errors.Is(*err, leadership.ErrStuck) {
					t.Errorf("the node says %v, want ErrStuck", err)
				}
				cancel()
				<-done
				setTransferInProgress(n.raft, false)
			})
		})
	}
}

// A transfer that has ended is no reason to give up.
func TestATransferThatEndedDoesNotEndTheNode(t *testing.T) {
	n := alone(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := n.leadership.AwaitCommit(ctx); err != nil || n.dir.Fault() != nil {
		t.Errorf("AwaitCommit = %v and the disk's fault is %v, want no errors", err, n.dir.Fault())
	}
}

// failTransfer returns the buffered keys, and then the transfer fails.
func failTransfer(t *testing.T, n *Node, ctx context.Context) {
	t.Helper()
	term, err := n.leadership.Leading()
	if err != nil || !n.leadership.Pause() {
		t.Fatalf("got %v, want no error and a leader that can pause for a transfer", err)
	}
	if err := n.issuer.Release(ctx, term, issuer.MayResume); err != nil {
		t.Fatal(err)
	}
	n.issuer.Resume(term)
}

// What was certainly not returned is not given up: neither while a lease is on its
// way, nor when the log refuses the release.
func TestAHandOverThatReturnsNothingKeepsTheKeys(t *testing.T) {
	for name, hinder := range map[string]func(n *Node, b *keybuf.Buffer) (end func()){
		"a lease under way": func(_ *Node, b *keybuf.Buffer) func() {
			b.Leasing <- struct{}{}
			return b.Leasing.Unlock
		},
		"refused by raft": func(n *Node, _ *keybuf.Buffer) func() {
			setTransferInProgress(n.raft, true)
			return func() { setTransferInProgress(n.raft, false) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				n, _ := two(t, Config{})
				if _, err := n.TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil {
					t.Fatal(err)
				}
				<-time.After(3 * time.Second) // the buffer is full, and all is reported
				b := n.issuer.Buffers()[fsm.DefaultKeyspace]
				before := b.Stats()
				end := hinder(n, b)
				if err := n.transfers.To(t.Context(), ""); !errors.Is(err, ErrRefused) {
					t.Errorf("the transfer: got %v, want ErrRefused", err)
				}
				end()
				if after := b.Stats(); before.Available == 0 || after.Available != before.Available {
					t.Errorf("the buffer held %+v, and holds %+v; want keys before, and %d after",
						before, after, before.Available)
				}
				if _, err := n.TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func setTransferInProgress(r *raft.Raft, on bool) {
	flag := reflect.ValueOf(r).Elem().FieldByName("leaderState").FieldByName("leadershipTransferInProgress")
	value := int32(0)
	if on {
		value = 1
	}
	atomic.StoreInt32((*int32)(unsafe.Pointer(flag.UnsafeAddr())), value)
}
