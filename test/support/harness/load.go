package harness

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
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Load runs clients until it is stopped.
type Load struct {
	t      *testing.T
	c      *Cluster
	stop   context.CancelFunc
	ctx    context.Context
	done   sync.WaitGroup
	Worked atomic.Int64 // successful requests
}

// Client calls work repeatedly while the node is up. work reports whether the request succeeded. It may only
// be interrupted when the node dies.
func (l *Load) Client(id string, work func(ctx context.Context, n *cluster.Node) bool) {
	l.done.Go(func() {
		idle := time.NewTicker(10 * time.Millisecond)
		defer idle.Stop()
		for l.ctx.Err() == nil {
			n := l.c.Node(id)
			if n == nil {
				<-idle.C
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), ClientDeadline)
			if work(ctx, n) {
				l.Worked.Add(1)
			}
			cancel()
			Think()
		}
	})
}

// Go starts a client with a loop of its own, which must return when running ends.
func (l *Load) Go(client func(running context.Context)) { l.done.Go(func() { client(l.ctx) }) }

// End stops the clients and waits for their last results.
func (l *Load) End() {
	l.stop()
	l.done.Wait()
}

// Progress waits until the given number of further requests has succeeded.
func (l *Load) Progress(more int64) {
	l.t.Helper()
	from := l.Worked.Load()
	check.Await(l.t, fmt.Sprintf("%d more requests", more), func() error {
		if now := l.Worked.Load(); now < from+more {
			return fmt.Errorf("only %d", now-from)
		}
		return nil
	})
}

// NewLoad returns a load without clients. It ends with the test.
func NewLoad(t *testing.T, c *Cluster) *Load {
	l := &Load{t: t, c: c}
	l.ctx, l.stop = context.WithCancel(t.Context())
	t.Cleanup(l.End)
	return l
}

// Think is the pause between two requests of a client. Without it, virtual time would never advance.
func Think() { time.Sleep(10 * time.Millisecond) }

// MayFail reports whether a client may get this error while nodes die.
func MayFail(err error) bool {
	return errors.Is(err, cluster.ErrNoLeader) || errors.Is(err, cluster.ErrStopped) ||
		errors.Is(err, cluster.ErrBusy) || errors.Is(err, fsm.ErrOutcomeUnknown)
}

// Takers starts clients that use keys from the buffer in both ways: taking keys and creating links.
func Takers(t *testing.T, l *Load, keys *Keyring, id string) {
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
		k, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: 7})
		if err != nil {
			t.Errorf("take through %s: %v", id, err)
			return false
		}
		keys.Add("take", List(k)...)
		return true
	})
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
		o := Create(ctx, n, LinkTo("http://example.com/"), nil)
		if o.Err != nil {
			t.Errorf("create through %s: %v", id, o.Err)
			return false
		}
		keys.Add("link", o.Key)
		return true
	})
}

// Unfailing starts clients of each kind on a node, for which any error fails the test.
func Unfailing(t *testing.T, l *Load, id, known string) {
	do := func(what string, request func(context.Context, *cluster.Node) error) {
		l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
			start := time.Now()
			err := request(ctx, n)
			if err != nil {
				t.Errorf("%s through %s: %v after %s", what, id, err, time.Since(start))
			}
			return err == nil
		})
	}
	do("take", func(ctx context.Context, n *cluster.Node) error {
		_, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: 2})
		return err
	})
	do("create", func(ctx context.Context, n *cluster.Node) error {
		return Create(ctx, n, LinkTo("http://example.com/"), nil).Err
	})
	do("linearizable read", func(ctx context.Context, n *cluster.Node) error {
		_, _, err := n.Link(ctx, cluster.Linearizable, known)
		return err
	})
	do("redirect", func(ctx context.Context, n *cluster.Node) error {
		_, _, err := n.Link(ctx, cluster.Local, known)
		return err
	})
}
