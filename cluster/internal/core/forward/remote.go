package forward

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Limits of the RPCs to a leader.
const (
	// maxRPCCommands equals the limit of a log entry, so that a call that needs its own entry
	// fills an RPC too.
	maxRPCCommands = propose.MaxEntryCommands

	maxRPCBytes     = 1 << 20 // bytes of the commands in one RPC
	maxRPCsInFlight = 4       // shared RPCs of one kind in flight, unless the leader is far away
	MaxKeyRequests  = 1024    // requests for keys in one RPC
	maxRPCTakenKeys = 100_000 // keys in one RPC, unless one request is for more
	maxMergedKeys   = 256     // keys of merged requests
	MaxTakenKeys    = 1 << 18 // keys of one request; even the longest ones fit into a frame
)

// remoteLeader is a Leader on another node, which it reaches by RPC. Its Propose is in
// remote_commands.go, and its TakeKeys in remote_keys.go.
type remoteLeader struct {
	router *Router
	id     string
	addr   string
	target string // id and addr in the form that the RPC client dials; see mux.At

	commands rpcQueue[*propose.Call]
	keys     rpcQueue[*keyCall]
	reads    await.Rounds
	stop     context.CancelFunc // stops the queues

	largeKeyRequests atomic.Int32 // pending requests for more than maxMergedKeys
}

// newRemoteLeader starts the queues of requests to a node. They run until stop is called, or
// the router's node closes.
func newRemoteLeader(router *Router, id, addr string) *remoteLeader {
	ctx, stop := context.WithCancel(router.ctx)
	r := &remoteLeader{
		router: router,
		id:     id,
		addr:   addr,
		target: mux.At(id, addr),
		stop:   stop,
	}

	r.reads.Gap = r.gap
	commands := await.Limits{Count: maxRPCCommands, Bytes: maxRPCBytes, Gap: r.gap}
	never := func() bool { return false }
	r.commands = newRPCQueue(ctx, commands, (*propose.Call).Size, r.sendCommands, never)

	keys := await.Limits{Count: MaxKeyRequests, Bytes: maxRPCTakenKeys, Gap: r.gap}
	r.keys = newRPCQueue(ctx, keys, (*keyCall).size, r.sendKeyCalls, r.keyRequestsAreQuick)
	return r
}

// nearRoundTrip is the longest round trip to a leader that counts as near.
const nearRoundTrip = 250 * time.Microsecond

// keyRequestsAreQuick reports whether the leader is near, and no large key request is pending. Then a key
// request loses little by waiting for the previous RPC, and shares the next RPC with many others.
func (r *remoteLeader) keyRequestsAreQuick() bool {
	roundTrip := r.router.cfg.RoundTrips.To(raft.ServerID(r.id))
	return 0 < roundTrip && roundTrip <= nearRoundTrip && r.largeKeyRequests.Load() == 0
}

// gap returns how soon an RPC may follow those in flight. It is twice pace.Gap, because a request
// takes two round trips: to the leader, and from there to a majority.
func (r *remoteLeader) gap() time.Duration {
	roundTrip := r.router.cfg.RoundTrips.To(raft.ServerID(r.id))
	return 2 * pace.Gap(roundTrip, 0)
}

// rpcQueue holds the calls of one kind to a leader. While RPCs are in flight, calls wait and
// share the next one.
type rpcQueue[T any] struct {
	shared  *await.Batcher[T] // every call starts here; the leader does not wait for keys
	bySpace *spaceQueue[T]    // for calls that got failure.ErrWouldWait; the leader waits
}

// newRPCQueue starts a queue that combines calls into RPCs, and runs until ctx ends. The queue uses three
// callbacks:
//
//   - size returns how much a call counts toward the two limits of one RPC, limits.Count and limits.Bytes.
//   - send makes one RPC, and returns once its calls are answered.
//   - isQuick reports whether RPCs are currently fast. If so, new calls wait for the current RPC to end, and share
//     the next one. Otherwise several RPCs can be in flight.
func newRPCQueue[T any](
	ctx context.Context,
	limits await.Limits,
	size func(T) (count, bytes int),
	send func(calls []T, wait issuer.WaitMode),
	isQuick func() bool,
) rpcQueue[T] {
	limits.Queued = propose.MaxQueuedCalls
	limits.InFlight = maxRPCsInFlight

	sendShared := func(calls []T, done func()) {
		call := func() {
			defer done()
			send(calls, issuer.NoWait)
		}

		if isQuick() {
			call() // the batcher forms no other batch meanwhile, not even for a large key request
		} else {
			go call()
		}
	}
	sendForSpace := func(calls []T) { send(calls, issuer.MayWait) }

	return rpcQueue[T]{
		shared:  await.NewBatcher(ctx, limits, size, sendShared),
		bySpace: newSpaceQueue(limits.Count, limits.Bytes, size, sendForSpace),
	}
}

// ReadIndex asks the leader for a read index. Waiting readers share one RPC, which starts after
// their calls. The RPC has its own timeout, because it serves all of them.
func (r *remoteLeader) ReadIndex(ctx context.Context) (uint64, error) {
	return r.reads.Do(ctx, func() (uint64, error) {
		response := &clusterpb.ReadIndexResponse{}
		deadline := time.Now().Add(peers.AskTimeout)
		err := r.call(deadline, deadline, peers.MethodReadIndex, &clusterpb.ReadIndexRequest{}, response)
		return response.Index, err
	})
}

// Change makes an RPC of its own, because changes of the membership are rare.
func (r *remoteLeader) Change(ctx context.Context, method rpc.Method, request, response proto.Message) error {
	return peers.Call(ctx, r.router.cfg.Client, r.target, method, request, response)
}

// call makes an RPC to the leader, and cancels the RPC if the leader changes. This node waits for the response
// until deadline, but tells the leader to give up at leaderDeadline.
//
// leaderDeadline may be the earlier of the two. If the leader runs out of time, its refusal then still reaches this
// node. Without a response, this node could not know whether the request took effect.
func (r *remoteLeader) call(deadline, leaderDeadline time.Time, method rpc.Method, request, response proto.Message) error {
	current := r.router.Current()
	if current.Leader != Leader(r) {
		// The leader has changed while the requests were queued, so nothing was sent.
		return failure.ErrNotLeader
	}

	ctx, cancel := context.WithDeadline(current.ctx, deadline)
	defer cancel()

	peerCtx := peerContext{Context: ctx, deadline: leaderDeadline}
	return peers.Call(peerCtx, r.router.cfg.Client, r.target, method, request, response)
}
