package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// keyCall is a request for keys to a leader on another node.
type keyCall struct {
	space    string
	count    int
	token    string            // its id; may be ""
	origin   *clusterpb.Origin // may be nil
	deadline time.Time
	claim    await.Claim // goes to the sender, or to the caller if it gives up first

	// The answer is set before done is closed.
	grants []keybuf.Grant
	inline [1]keybuf.Grant // backs grants, which nearly always saves an allocation
	err    error
	done   chan struct{}
}

// size returns what the call counts for in an RPC. The limit on bytes counts keys here.
func (c *keyCall) size() (requests, keys int) { return 1, c.count }

// retry returns a new, unanswered call for the same request, because a call can be sent and
// answered only once. TakeKeys needs it after failure.ErrWouldWait.
func (c *keyCall) retry() *keyCall {
	return &keyCall{
		space:    c.space,
		count:    c.count,
		token:    c.token,
		origin:   c.origin,
		deadline: c.deadline,
		done:     make(chan struct{}),
	}
}

// TakeKeys asks the leader for keys, in an RPC that is shared with other callers. If the leader's buffer has
// too few keys, TakeKeys asks again in an RPC for this key space alone, in which the leader may wait for a
// refill. If the leader's response is lost, the keys in the response are wasted: nobody else gets them.
func (r *remoteLeader) TakeKeys(ctx context.Context, space string, count int, token string) ([]keybuf.Grant, error) {
	ctx, endSpan := r.router.traceForward(ctx, r.id)
	defer endSpan()

	if count > maxMergedKeys {
		r.largeKeyRequests.Add(1)
		defer r.largeKeyRequests.Add(-1)
	}

	call := &keyCall{
		space:    space,
		count:    count,
		token:    token,
		origin:   r.router.origin(ctx),
		deadline: await.Deadline(ctx),
		done:     make(chan struct{}),
	}
	if err := r.keys.shared.Add(ctx, call); err != nil {
		return nil, err
	}
	err := call.wait(ctx, &r.router.timer)

	// This can repeat: the leader only waits for keys until the earliest deadline in the RPC.
	for err == failure.ErrWouldWait {
		call = call.retry()
		if err := r.keys.bySpace.add(ctx, space, call); err != nil {
			return nil, err
		}
		err = call.wait(ctx, &r.router.timer)
	}

	if err != nil {
		// The leader may have issued keys that nobody got. Router.Unanswered counts them.
		if failure.MaybeDone(err) {
			r.router.unanswered.Add(uint64(count))
		}
		return nil, err
	}
	return call.grants, nil
}

// wait waits for the call's answer, and returns nil if the call got its keys. If ctx ends first, wait
// returns:
//
//   - failure.ErrQueueTimeout if the call was still queued. It will never be sent.
//   - rpc.ErrNoAnswer if the call was already sent, because the leader may have issued the keys.
func (c *keyCall) wait(ctx context.Context, timer *await.SharedTimer) error {
	if timer.Await(ctx, c.done) {
		return c.err
	}

	withdrawn := c.claim.Take()
	if withdrawn {
		return failure.ErrQueueTimeout
	}
	return rpc.ErrNoAnswer
}

// sendKeyCalls fetches the keys for several waiting callers with one RPC to the leader, and answers each caller.
// Within the RPC, consecutive calls for the same key space are merged: calls for 3 and 4 keys become one request
// for 7, which the leader grants in full or not at all.
//
// A merged request can fail although some of its calls would succeed alone, for example if the key space has
// few keys left, or if one caller's token was revoked. So if the leader permanently refuses a merged request,
// sendKeyCalls sends its calls again in a second RPC, as separate requests.
func (r *remoteLeader) sendKeyCalls(calls []*keyCall, wait issuer.WaitMode) {
	// Drop the calls whose callers have given up. claim.Take succeeds only once, here or in wait,
	// so the other callers can no longer withdraw their calls.
	calls = slices.DeleteFunc(calls, func(c *keyCall) bool { return !c.claim.Take() })
	if len(calls) == 0 {
		return
	}

	unanswered := r.keysRPC(calls, maxMergedKeys, wait)
	if len(unanswered) > 0 {
		const neverMerge = 0
		r.keysRPC(unanswered, neverMerge, wait)
	}
}

// keysRPC fetches the keys for all the given calls with one RPC to the leader. An RPC holds a list of key requests.
// Consecutive calls for the same key space are merged into one such request, of up to maxMerged keys.
//
// keysRPC answers the calls, with one exception. If the leader permanently refuses a merged request, keysRPC returns
// that request's calls unanswered, so that they can be retried separately.
func (r *remoteLeader) keysRPC(calls []*keyCall, maxMerged int, wait issuer.WaitMode) (unanswered []*keyCall) {
	request := &clusterpb.TakeRequest{AtOnce: wait == issuer.NoWait}
	deadlines := rpcDeadlines{wait: wait}
	for _, call := range calls {
		deadlines.add(call.deadline)
		if call.origin != nil {
			request.Origins = append(request.Origins, call.origin)
		}
	}

	// groups[i] holds the calls that are merged into request.Takes[i].
	var groups [][]*keyCall
	for rest := calls; len(rest) > 0; {
		one, merged := mergeFirstCalls(rest, maxMerged)
		request.Takes = append(request.Takes, one)
		groups = append(groups, rest[:merged])
		rest = rest[merged:]
	}

	answers, err := r.callTake(request, &deadlines)
	if err != nil {
		finishKeyCalls(calls, err, &deadlines)
		return nil
	}

	for i, group := range groups {
		if !answerGroup(group, answers[i], &deadlines) {
			unanswered = append(unanswered, group...)
		}
	}
	return unanswered
}

// mergeFirstCalls merges calls[0] and the calls that directly follow it into one key request, so that the
// leader can serve them with one access to its buffer. It stops at a call for another key space, or before
// the total would exceed maxKeys. merged is the number of calls in the request, and is at least 1.
func mergeFirstCalls(calls []*keyCall, maxKeys int) (one *clusterpb.TakeOne, merged int) {
	space := calls[0].space
	keys := calls[0].count
	for merged = 1; merged < len(calls); merged++ {
		next := calls[merged]
		if next.space != space || keys+next.count > maxKeys {
			break
		}
		keys += next.count
	}
	return &clusterpb.TakeOne{Keyspace: space, Count: uint64(keys), Tokens: tokensOf(calls[:merged])}, merged
}

// tokensOf returns the ids of the calls' tokens. Consecutive calls usually have the same one, which it lists once.
func tokensOf(calls []*keyCall) (ids []string) {
	last := ""
	for _, call := range calls {
		if call.token != "" && call.token != last {
			ids = append(ids, call.token)
			last = call.token
		}
	}
	return ids
}

// callTake makes the Take RPC, and returns one answer for each key request in it.
func (r *remoteLeader) callTake(request *clusterpb.TakeRequest, deadlines *rpcDeadlines) ([]*clusterpb.TakeAnswer, error) {
	response := &clusterpb.TakeResponse{}
	sent := time.Now()
	err := r.call(deadlines.last, deadlines.forLeader(), peers.MethodTake, request, response)
	if err != nil {
		return nil, err
	}

	// Use this RPC to measure the round trip. A follower has few other RPCs to measure, and under load all
	// of them may be slow.
	r.router.cfg.RoundTrips.Observe(raft.ServerID(r.id), time.Since(sent))

	if len(response.Answers) != len(request.Takes) {
		return nil, fmt.Errorf("%w: %d answers to %d requests",
			rpc.ErrNoAnswer, len(response.Answers), len(request.Takes))
	}
	return response.Answers, nil
}

// answerGroup answers a group of calls that were merged into one key request, using the leader's answer to
// that request. It reports whether it answered them.
//
// If the leader's refusal is permanent and the group has several calls, answerGroup leaves them unanswered,
// because some might still succeed when sent separately. For example, calls for 3 and 4 keys were merged, and
// the key space has 5 keys left.
func answerGroup(group []*keyCall, answer *clusterpb.TakeAnswer, deadlines *rpcDeadlines) bool {
	var err error
	switch {
	case answer.Later:
		err = failure.ErrWouldWait

	case answer.Error != 0 || len(answer.Grants) == 0:
		err = failure.FromCode(uint16(answer.Error), answer.Detail)
		isPermanent := !failure.Retryable(err) && !errors.Is(err, failure.ErrBusy)
		if isPermanent && len(group) > 1 {
			return false
		}

	default:
		err = distribute(answer, group)
	}

	finishKeyCalls(group, err, deadlines)
	return true
}

// finishKeyCalls answers the calls with err, which is nil if they got their keys, and wakes their callers.
func finishKeyCalls(calls []*keyCall, err error, deadlines *rpcDeadlines) {
	for _, call := range calls {
		// A call must not time out merely because another call in the RPC had a shorter deadline.
		call.err = deadlines.errorFor(err, call.deadline)
		close(call.done)
	}
}

// distribute divides the keys of an answer among the calls that were merged into one key request, in order.
// After an error, no call has a key.
func distribute(answer *clusterpb.TakeAnswer, calls []*keyCall) error {
	var wanted uint64
	for _, call := range calls {
		wanted += uint64(call.count)
	}
	grants, err := decodeGrants(answer, wanted)
	if err != nil {
		return err
	}

	for _, call := range calls {
		call.grants = call.inline[:0]
		for missing := uint64(call.count); missing > 0; {
			// Split removes the keys that it returns from the grant.
			grant := &grants[0]
			count := min(missing, grant.Count)
			call.grants = append(call.grants, grant.Split(count))
			missing -= count

			if grant.Count == 0 {
				grants = grants[1:]
			}
		}
	}
	return nil
}

// decodeGrants splits the keys in the leader's answer into grants, which are runs of consecutively numbered
// keys. It fails unless the answer has exactly the wanted number of keys. The error wraps rpc.ErrNoAnswer
// (outcome unknown), because the leader may have issued keys even though its answer is unusable.
func decodeGrants(answer *clusterpb.TakeAnswer, wanted uint64) ([]keybuf.Grant, error) {
	grants := make([]keybuf.Grant, len(answer.Grants))
	var total uint64
	for i, g := range answer.Grants {
		if g.Count == 0 || g.Count > MaxTakenKeys {
			return nil, fmt.Errorf("%w: a grant of %d keys", rpc.ErrNoAnswer, g.Count)
		}
		grants[i] = keybuf.Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: g.Count}
		total += g.Count
	}

	// All keys have the same length, and follow each other without separators.
	keys := answer.Keys
	keyLength := uint64(len(keys)) / max(total, 1)
	if keyLength == 0 || uint64(len(keys)) != keyLength*total || total != wanted {
		return nil, fmt.Errorf("%w: %d bytes of %d keys, %d were asked for",
			rpc.ErrNoAnswer, len(keys), total, wanted)
	}

	for i := range grants {
		size := grants[i].Count * keyLength
		grants[i].Keys = keys[:size:size]
		keys = keys[size:]
	}
	return grants, nil
}
