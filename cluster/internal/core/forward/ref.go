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

// Leader is the interface to the current leader, whether that is this node (localLeader in package cluster)
// or another node (remoteLeader). Each method makes a single attempt, and returns when its context ends at
// the latest. Retries are up to the Router.
type Leader interface {
	// Propose commits the commands, and returns an answer for each.
	Propose(ctx context.Context, commands []*pb.Command) []propose.Answer
	// TakeKeys issues keys from the buffer of a key space, unless the token with this id is no longer
	// valid. The id is "" if the caller needs no token.
	TakeKeys(ctx context.Context, space string, count int, token string) ([]keybuf.Grant, error)
	// ReadIndex returns the log index that a linearizable read must see.
	ReadIndex(ctx context.Context) (uint64, error)
	// Change adds or removes a member, or transfers leadership.
	Change(ctx context.Context, m rpc.Method, request, response proto.Message) error
}

// Ref refers to the leader of one term, as this node knows it. The Router makes a new Ref at
// each change.
type Ref struct {
	Leader        // nil if there is none
	ID     string // "" if there is none
	Addr   string
	Term   uint64

	since  time.Time       // when the node learned of it
	ctx    context.Context // ends when the node learns of a change
	cancel context.CancelFunc
}

// Bind returns a context for one attempt at this leader. The context ends when ctx ends or when the leader
// changes, so a request does not waste its remaining time on a leader that is gone. The caller must call
// the cancel function after the attempt.
func (r Ref) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	attempt := &attemptContext{Context: ctx, leader: r.ctx}
	return attempt, attempt.release
}

// Context returns a context that ends when the node learns of another leader or term.
func (r Ref) Context() context.Context { return r.ctx }

// retryPause is the longest wait between two attempts at the same leader.
const retryPause = 20 * time.Millisecond

// AwaitChange pauses between two attempts. It returns when the leader changes, when ctx ends, or after at
// most retryPause. The pause is shorter just after a new leader became known.
func (r Ref) AwaitChange(ctx context.Context) {
	pause := retryPause
	if r.ID != "" {
		// A new leader refuses requests until it has passed its barrier, which takes about one
		// round trip. So the pause starts short, and grows with the time since the change.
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

// attemptContext is the context of one attempt. It ends when the request's context ends, when the leader
// changes, or when release is called. Combining two contexts is expensive, and most attempts finish before
// anybody calls Done. So attemptContext combines them lazily, at the first call of Done.
type attemptContext struct {
	context.Context                 // the request's context
	leader          context.Context // ends when the leader changes

	mu           sync.Mutex
	joined       context.Context // ends with either of the two; nil until Done is called
	cancelJoined func()
	released     bool
}

// Done implements context.Context. It joins the request's and the leader's contexts only at the
// first call, because that is costly and most attempts finish before anybody waits.
func (c *attemptContext) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.joined == nil {
		c.join()
	}
	return c.joined.Done()
}

// join creates the context that ends with the request or with the leader. The caller holds the
// lock.
func (c *attemptContext) join() {
	joined, cancel := context.WithCancel(c.Context)
	stopWatching := context.AfterFunc(c.leader, cancel)
	c.joined = joined
	c.cancelJoined = func() {
		stopWatching()
		cancel()
	}

	if c.released {
		c.cancelJoined()
	}
}

// Err implements context.Context. It does not join the contexts.
func (c *attemptContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case c.joined != nil:
		return c.joined.Err()
	case c.released:
		return context.Canceled
	case c.Context.Err() != nil:
		return c.Context.Err()
	default:
		return c.leader.Err()
	}
}

// Value implements context.Context. Once Done has created c.joined, Value delegates to it, which saves a goroutine
// for each child context of c. The reason is that context.WithCancel calls the parent's Value to find the context
// that owns the Done channel, here c.joined. If that lookup fails, WithCancel starts a goroutine to watch the
// channel.
func (c *attemptContext) Value(key any) any {
	c.mu.Lock()
	joined := c.joined
	c.mu.Unlock()

	if joined != nil {
		return joined.Value(key)
	}
	return c.Context.Value(key)
}

// release cancels the context when its attempt is over.
func (c *attemptContext) release() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.released = true
	if c.cancelJoined != nil {
		c.cancelJoined()
	}
}
