package forward

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Leader is the node that leads: this one (localLeader in package cluster), or another one
// (remoteLeader). Each call is one attempt and ends with its context. The Router decides
// whether another attempt follows.
type Leader interface {
	// Propose commits the commands, and returns an answer for each.
	Propose(ctx context.Context, commands []*pb.Command) []propose.Answer
	// TakeKeys issues keys from the buffer of a key space.
	TakeKeys(ctx context.Context, space string, count int) ([]keybuf.Grant, error)
	// ReadIndex returns the log index that a linearizable read must see.
	ReadIndex(ctx context.Context) (uint64, error)
	// Change adds or removes a member, or transfers leadership.
	Change(ctx context.Context, m rpc.Method, request, response proto.Message) error
}

// Ref refers to the leader as this node knows it.
type Ref struct {
	Leader   // nil if there is none
	ID, Addr string
	Term     uint64
	since    time.Time       // when the node learned of it
	ctx      context.Context // ends when the node learns of a change
	cancel   context.CancelFunc
}

// Bind returns a context that ends with ctx, or when the leader changes.
func (r Ref) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	attempt := &attemptContext{Context: ctx, leader: r.ctx}
	return attempt, attempt.release
}

// Context returns a context that ends when the node learns of another leader or term.
func (r Ref) Context() context.Context { return r.ctx }

// retryPause is the longest wait between two attempts at the same leader.
const retryPause = 20 * time.Millisecond

// AwaitChange returns when the leader has changed, after a pause, or when ctx ends.
func (r Ref) AwaitChange(ctx context.Context) {
	pause := retryPause
	if r.ID != "" { // a new leader serves after one round trip
		pause = min(time.Millisecond+time.Since(r.since)/8, retryPause)
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-r.ctx.Done():
	case <-timer.C:
	case <-ctx.Done():
	}
}

// attemptContext ends with its request, or when the leader changes. Joining two contexts is
// costly, so it does that only at the first call of Done.
type attemptContext struct {
	context.Context
	leader context.Context

	mu       sync.Mutex
	both     context.Context // nil until Done is called
	end      func()
	released bool
}

func (t *attemptContext) Done() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.both == nil {
		both, cancel := context.WithCancel(t.Context)
		stop := context.AfterFunc(t.leader, cancel)
		t.both, t.end = both, func() {
			stop()
			cancel()
		}
		if t.released {
			t.end()
		}
	}

	return t.both.Done()
}

func (t *attemptContext) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.both != nil:
		return t.both.Err()
	case t.released:
		return context.Canceled
	case t.Context.Err() != nil:
		return t.Context.Err()
	}
	return t.leader.Err()
}

func (t *attemptContext) Value(key any) any {
	t.mu.Lock()
	both := t.both
	t.mu.Unlock()
	if both != nil {
		return both.Value(key) // lets child contexts attach without a goroutine
	}
	return t.Context.Value(key)
}

func (t *attemptContext) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.released = true
	if t.end != nil {
		t.end()
	}
}
