package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Limits of the RPCs to a leader.
const (
	maxRPCCommands  = propose.MaxEntryCommands // so a call that needs its own entry fills an RPC too
	maxRPCBytes     = 1 << 20
	maxRPCsInFlight = 4       // shared RPCs of one kind in flight, unless the leader is far away
	MaxTakes        = 1024    // requests for keys in one RPC
	maxRPCTakenKeys = 100_000 // keys in one RPC, unless one request is for more
	maxMergedKeys   = 256     // keys of merged requests
	MaxTakenKeys    = 1 << 18 // keys of one request; even the longest ones fit into a frame
)

// remoteLeader is a Leader on another node, which it calls by RPC.
type remoteLeader struct {
	router   *Router
	id, addr string
	target   string // see mux.At
	commands rpcQueue[*propose.Call]
	takes    rpcQueue[*takeCall]
	reads    await.Rounds
	stop     context.CancelFunc // stops the queues
}

func newRemoteLeader(router *Router, id, addr string) *remoteLeader {
	ctx, stop := context.WithCancel(router.ctx)
	r := &remoteLeader{router: router, id: id, addr: addr, target: mux.At(id, addr), stop: stop}
	r.reads.Gap = r.gap
	r.commands = newRPCQueue(ctx, r.gap, maxRPCCommands, maxRPCBytes, (*propose.Call).Size, r.sendCommands)
	r.takes = newRPCQueue(ctx, r.gap, MaxTakes, maxRPCTakenKeys, (*takeCall).size, r.sendTakes)
	return r
}

// gap is pace.Gap for requests that take two round trips: to the leader, and from there to a
// majority.
func (r *remoteLeader) gap() time.Duration {
	return 2 * pace.Gap(r.router.cfg.RoundTrips.To(raft.ServerID(r.id)), 0)
}

// rpcQueue holds requests of one kind to a leader. While RPCs are in flight, requests wait and
// share the next one. Those that must wait for keys then go to bySpace.
type rpcQueue[T any] struct {
	*await.Batcher[T]
	bySpace *spaceQueue[T]
}

func newRPCQueue[T any](
	ctx context.Context, gap func() time.Duration, maxCount, maxBytes int,
	size func(T) (count, bytes int), send func(calls []T, noWait bool),
) rpcQueue[T] {
	return rpcQueue[T]{
		await.NewBatcher(ctx, await.Limits{
			Queued:   propose.MaxQueuedCalls,
			InFlight: maxRPCsInFlight,
			Count:    maxCount,
			Bytes:    maxBytes,
			Gap:      gap,
		}, size,
			func(calls []T, done func()) {
				go func() {
					defer done()
					send(calls, true)
				}()
			}),
		newSpaceQueue(maxCount, maxBytes, size, func(calls []T) { send(calls, false) }),
	}
}

// ReadIndex shares one RPC among all readers that wait for the next one.
func (r *remoteLeader) ReadIndex(ctx context.Context) (uint64, error) {
	return r.reads.Do(ctx, func() (uint64, error) {
		response := &clusterpb.ReadIndexResponse{}
		deadline := time.Now().Add(peers.AskTimeout)
		err := r.call(deadline, deadline, peers.MethodReadIndex, &clusterpb.ReadIndexRequest{}, response)
		return response.Index, err
	})
}

func (r *remoteLeader) Change(ctx context.Context, m rpc.Method, request, response proto.Message) error {
	return peers.Call(ctx, r.router.cfg.Client, r.target, m, request, response)
}

// Propose sends the commands together with those of other requests.
func (r *remoteLeader) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
	ctx, answered := r.router.traceForward(ctx, r.id)
	defer answered()
	c := r.newCall(ctx, commands)
	if err := r.commands.Add(ctx, c); err != nil {
		return propose.FailAll(len(commands), err)
	}
	answers := c.Wait(ctx, &r.router.timer)
	for slices.ContainsFunc(answers, func(a propose.Answer) bool { return a.Err == failure.ErrWouldWait }) {
		r.proposeBySpace(ctx, commands, answers)
	}
	return answers
}

func (r *remoteLeader) newCall(ctx context.Context, commands []*pb.Command) *propose.Call {
	c := propose.NewCall(ctx, commands, propose.Size(commands))
	c.Origin = r.router.origin(ctx)
	return c
}

// proposeBySpace proposes the commands that must wait for keys, and replaces their answers.
func (r *remoteLeader) proposeBySpace(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	later := map[string][]int{} // indexes of commands, by key space
	for i, a := range answers {
		if a.Err == failure.ErrWouldWait {
			space := r.router.cfg.spaceOf(commands[i])
			later[space] = append(later[space], i)
		}
	}

	calls := map[string]*propose.Call{}
	for space, indexes := range later {
		waiting := make([]*pb.Command, len(indexes))
		for i, at := range indexes {
			waiting[i] = commands[at]
		}
		c := r.newCall(ctx, waiting)
		if err := r.commands.bySpace.add(ctx, space, c); err != nil {
			c.Fail(err)
		}
		calls[space] = c
	}

	for space, c := range calls {
		for i, a := range c.Wait(ctx, &r.router.timer) {
			answers[later[space][i]] = a
		}
	}
}

// spaceOf returns the key space whose keys the command needs.
func (c Config) spaceOf(cmd *pb.Command) string {
	if op := cmd.GetLease(); op != nil {
		return op.Keyspace
	}
	if op := cmd.GetTakeCodes(); op != nil {
		return op.Keyspace
	}
	if c.KeyspaceOfNew != nil {
		return c.KeyspaceOfNew(cmd.GetCreateLink())
	}
	return cmd.GetCreateLink().GetKeyspace()
}

// sendCommands answers the calls with one RPC.
func (r *remoteLeader) sendCommands(calls []*propose.Call, noWait bool) {
	calls = propose.ClaimWaiting(calls)
	err := r.sendBatch(calls, noWait)
	if errors.Is(err, peers.ErrUnencodable) { // one bad command must not fail the other calls
		calls = propose.DropUnencodable(calls)
		err = r.sendBatch(calls, noWait)
	}
	if err != nil {
		for _, c := range calls {
			c.Fail(err)
		}
	}
}

// sendBatch answers the calls, unless it returns an error.
func (r *remoteLeader) sendBatch(calls []*propose.Call, noWait bool) error {
	if len(calls) == 0 {
		return nil
	}

	request := &clusterpb.ProposeRequest{AtOnce: noWait}
	var until deadlines
	for _, c := range calls {
		until.add(c.Deadline)
		request.Commands = append(request.Commands, c.Commands...)
		if c.Origin != nil {
			request.Origins = append(request.Origins, c.Origin)
		}
	}

	response := &clusterpb.ProposeResponse{}
	if err := r.call(until.last, until.leaderDeadline(noWait), peers.MethodPropose, request, response); err != nil {
		return err
	}

	answers := response.Answers
	if len(answers) != len(request.Commands) {
		return fmt.Errorf("%w: %d answers to %d commands", rpc.ErrNoAnswer, len(answers), len(request.Commands))
	}

	for _, c := range calls {
		own := make([]propose.Answer, len(c.Commands))
		for i := range own {
			if own[i] = answerOf(answers[i]); !noWait {
				own[i].Err = until.errorFor(own[i].Err, c.Deadline)
			}
		}
		answers = answers[len(c.Commands):]
		c.Finish(own)
	}

	return nil
}

func answerOf(a *clusterpb.ProposeAnswer) propose.Answer {
	if a.Result != nil {
		return propose.Answer{Result: a.Result}
	}
	if a.Later {
		return propose.Answer{Err: failure.ErrWouldWait}
	}
	return propose.Answer{Err: failure.FromCode(uint16(a.Error), a.Detail)}
}

// call makes an RPC, which ends when the leader changes. This node waits until deadline, and
// the leader until leaderDeadline.
func (r *remoteLeader) call(deadline, leaderDeadline time.Time, m rpc.Method, request, response proto.Message) error {
	current := r.router.Current()
	if current.Leader != Leader(r) {
		return failure.ErrNotLeader // the leader changed while the requests waited, so nothing was sent
	}
	ctx, cancel := context.WithDeadline(current.ctx, deadline)
	defer cancel()
	return peers.Call(peerContext{ctx, leaderDeadline}, r.router.cfg.Client, r.target, m, request, response)
}
